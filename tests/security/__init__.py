"""Each line of docs/design/threats.md, tried."""
