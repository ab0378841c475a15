"""Login links and sessions for the web page. `mesh/server/web` serves its ports, and docs/design/web.md gives the reasons.

service                  creates links, and opens a port when one is first needed
host, errors             what the service needs of its node; its errors
logins                   the stored links and sessions
visitor, permissions     who sent a request, and whether they may submit a job
site                     the addresses under which a port is reached; the Host and Origin checks
certificates             the TLS certificate
"""
