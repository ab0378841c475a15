"""Progressive stills in the control API (docs/progressive.md).

planning    checks a request for one, and chooses its total number of samples
routes      the endpoints that finish, continue and show one
client      their methods of `Client`
interface   their request body, and what they need of a node
service     implements that on a real node
"""
