"""Long-lived connections between members.

manager       dials, keeps and closes the connections to all peers
acceptor      authenticates and dispatches incoming connections
send_queue    the pending messages for one peer
connection    sends, receives and confirms messages on one connection
failed_dials  the peers to which connections keep failing
rate_limit    the rate limit and transfer hours of a link between sites
speed_test    measures the speed of a link
throughput    measures the traffic per peer
"""
