#!/bin/sh
# Builds counter.wasm. The first time, npm fetches the compiler.
set -eu
cd -- "$(dirname -- "$0")"
command -v npm >/dev/null || { echo "build.sh needs Node.js 26 and npm: https://nodejs.org/" >&2; exit 1; }
[ -d node_modules/motoko ] || npm install --no-audit --no-fund --ignore-scripts
node compile.js
echo "built counter.wasm"
