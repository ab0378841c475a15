#!/bin/sh
# Runs a command in a new network namespace that has only loopback: `sh tools/apart.sh COMMAND...`. Needs root.
exec unshare --net sh -c \
    'ip link set lo up && ip link set lo multicast on && ip route add 224.0.0.0/4 dev lo && exec "$@"' sh "$@"
