#!/bin/sh
# Builds counter.wasm.
set -eu
cd -- "$(dirname -- "$0")"
command -v go >/dev/null || { echo "build.sh needs Go 1.27 or newer: https://go.dev/dl/" >&2; exit 1; }
GOOS=wasip1 GOARCH=wasm GOWORK=off go build -buildmode=c-shared -buildvcs=false -o counter.wasm .
echo "built counter.wasm"
