"""How nodes reach each other: found out by trying, and configured only where a machine cannot know it. Performs no I/O.

addresses       classifies addresses by how far they reach
candidates      one address of a peer, with its origin and the result of the last attempt
address_book    all candidates, and the order in which to dial them
tracker         the state machine that fills the address book, and searches for missing members
link_choice     chooses the fastest of several links to a neighbour
diagnosis       names the reason why a peer cannot be reached
dial_routes     the order of direct, dial-back and relayed routes
reachability    the state machine that finds out whether others can dial this node, and chooses its relays
local_site      finds the site of a node that has none configured
fitness         rates a node as a relay
events          the events and effects of both state machines
"""
