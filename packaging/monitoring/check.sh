#!/bin/sh
# Tries the alerts and the board with a real Prometheus. Where none is installed it unpacks Debian's into a temporary folder, which needs no root.
set -eu
cd "$(dirname "$0")/../.."
if ! command -v prometheus >/dev/null || ! command -v promtool >/dev/null; then
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	(
		cd "$work"
		apt-get -qq download prometheus || { echo "run apt-get update, or put prometheus and promtool on the PATH" >&2; exit 1; }
		dpkg-deb -x prometheus_*.deb .
		[ -x usr/bin/promtool ] || { apt-get -qq download promtool && dpkg-deb -x promtool_*.deb .; }
	)
	PATH=$work/usr/bin:$PATH
fi
promtool test rules packaging/monitoring/alerts_test.yml
LOCKSTEP_LONG=1 go test -vet=off -count=1 -v -run 'TestMonitoring' ./node
