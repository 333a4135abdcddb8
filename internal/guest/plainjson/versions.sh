#!/bin/sh
# Usage: GOTOOLCHAIN=go1.24.0 versions.sh [TEST FLAGS]
# Runs this package's tests in a module of their own, since the project's go.mod refuses older versions of Go.
set -eu
guest=$(dirname "$0")/..
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT

# The tests import other packages of guest, which import further ones.
cp -R "$guest/." "$copy"
printf 'module github.com/lockstep-raft/lockstep/internal/guest\ngo 1.24\n' >"$copy/go.mod"
GOWORK=off go -C "$copy" test -trimpath -vet=off ./plainjson "$@"
