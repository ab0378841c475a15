"""The messages that nodes exchange, their encoding, and the events and effects of the state machines."""
