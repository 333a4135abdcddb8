#!/bin/sh
# Builds map.wasm.gz, which `cluster bench memory` embeds, and writes MANIFEST. It needs only Go and gzip.
set -eu
cd "$(dirname "$0")"
GOOS=wasip1 GOARCH=wasm GOFLAGS= go build -buildmode=c-shared -buildvcs=false -trimpath -ldflags='-s -w -buildid=' -o map.wasm .
chmod 644 map.wasm
gzip -9nf map.wasm
{
    echo "# SHA-256 of the module, its source and its script; written by build.sh with $(go env GOVERSION)"
    sha256sum build.sh main.go map.wasm.gz
} >MANIFEST
