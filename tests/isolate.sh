#!/bin/sh
# Runs a command in a network that has only loopback, without the sockets in /run, such as a resolver's. All of its
# processes end with it. Needs root.
exec unshare --net --mount --pid --kill-child --mount-proc \
	sh -c 'mount -t tmpfs tmpfs /run && ip link set lo up && exec "$0" "$@"' "$@"
