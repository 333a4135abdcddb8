#!/bin/sh
# Builds counter.wasm. CLANG names another compiler.
set -eu
cd -- "$(dirname -- "$0")"
clang=${CLANG:-clang}
if ! command -v "$clang" >/dev/null || ! command -v "$("$clang" -print-prog-name=wasm-ld)" >/dev/null; then
    echo "build.sh needs clang and lld. On Debian: apt install clang lld" >&2
    exit 1
fi
"$clang" --target=wasm32 -std=c11 -ffreestanding -nostdlib -O2 -mbulk-memory -Wall -Wextra -Wl,--no-entry -Wl,--stack-first -o counter.wasm counter.c
echo "built counter.wasm"
