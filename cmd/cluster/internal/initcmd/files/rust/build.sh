#!/bin/sh
# Builds counter.wasm. RUSTC names another compiler.
set -eu
cd -- "$(dirname -- "$0")"
rustc=${RUSTC:-rustc}
target=wasm32-unknown-unknown
if ! command -v "$rustc" >/dev/null || [ ! -d "$("$rustc" --print target-libdir --target $target)" ]; then
    echo "build.sh needs rustc with the target $target. With rustup: rustup target add $target" >&2
    echo "On Debian: apt install rustc libstd-rust-dev-wasm32 lld, then RUSTC=/usr/bin/rustc ./build.sh" >&2
    exit 1
fi
"$rustc" --edition 2021 --target $target --crate-type cdylib -C opt-level=2 -C panic=abort -C strip=debuginfo -o counter.wasm counter.rs
echo "built counter.wasm"
