#!/bin/sh
# Installs from Debian the compilers that make starters lacks. npm fetches those of Motoko and AssemblyScript in each build.
set -eu

# Debian's Node.js is too old.
node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)' 2>/dev/null ||
    { echo "make starters needs Node.js 26 and npm: https://nodejs.org/" >&2; exit 1; }

missing=
command -v clang >/dev/null || missing="$missing clang"
command -v wasm-ld >/dev/null || missing="$missing lld"
[ -d "$("${RUSTC:-/usr/bin/rustc}" --print target-libdir --target wasm32-unknown-unknown 2>/dev/null)" ] || missing="$missing rustc libstd-rust-dev-wasm32"
[ -n "$missing" ] || exit 0
if [ "$(id -u)" != 0 ]; then
    echo "compilers are missing: sudo apt-get install$missing" >&2
    exit 1
fi
apt-get -o DPkg::Lock::Timeout=300 update
apt-get -o DPkg::Lock::Timeout=300 install -y --no-install-recommends $missing
