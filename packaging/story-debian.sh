#!/bin/sh
# Runs story.sh on a fresh Debian, from the package of a commit (by default the one before) to that of this tree. It needs root and debootstrap.
# DEBIAN_ROOT names a root that debootstrap has made already.
set -eu
cd "$(dirname "$0")/.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git clone --quiet --shared --no-checkout . "$work/source"
git -C "$work/source" checkout --quiet --detach "$(git rev-parse "${1:-HEAD~}")"
"$work/source/packaging/package.sh" "$work/old"
packaging/package.sh "$work/new"
[ -n "${DEBIAN_ROOT:-}" ] || debootstrap --variant=minbase bookworm "$work/root" >"$work/log" || { tail -20 "$work/log"; exit 1; }
packaging/story.sh "${DEBIAN_ROOT:-$work/root}" "$work"/old/*.deb "$work"/new/*.deb
