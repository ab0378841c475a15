"""This node's identity and trust: keys, certificates, warrants and invites. The package uses files, but no sockets."""
