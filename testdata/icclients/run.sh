#!/bin/sh
# run.sh DIR [TEST…] tests DIR/cluster with the real clients of the Internet Computer, which it installs into DIR.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
cd "$1"
shift
export DO_NOT_TRACK=1 npm_config_update_notifier=false
cp "$here"/*.js "$here"/*.json "$here"/*.wat "$here/../guest/counter-enhanced.wasm" .
if ! cmp -s package-lock.json node_modules/installed.json; then
	npm ci --ignore-scripts --no-audit --no-fund
	cp package-lock.json node_modules/installed.json
fi
[ $# -gt 0 ] || set -- ./*.test.js
PATH=$PWD:$PWD/node_modules/@icp-sdk/icp-cli-linux-x64/bin:$PATH

# The clients default to public hosts, so they get no network but loopback. The namespace of processes ends all that a test leaves.
exec unshare --map-root-user --net --pid --fork --kill-child --mount-proc sh -ec \
	'ip link set lo up; node --test --test-concurrency=1 --test-reporter=spec "$@"' sh "$@"
