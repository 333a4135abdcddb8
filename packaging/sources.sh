#!/bin/sh
# Copies the sources of the Go libraries into the folder that is named, without their tests. A user's go.mod can then
# name that folder in a replace line.
set -eu
out=$(realpath -m "${1:?usage: sources.sh FOLDER}")
cd "$(dirname "$0")/.."

# Whole folders are copied, since go mod tidy also follows the imports of files for other platforms.
packages=$(go list -find ./...)
folders=$(echo "$packages" | sed -n "s|^$(go list -m)/\([^/]*\).*|\1|p" | grep -vx -e cmd -e examples | sort -u)
mkdir -p "$out"

# A clone may hold untracked keys and tokens.
list() { if [ -e .git ]; then git ls-files -z "$@"; else find "$@" -type f -print0; fi; }
list go.mod go.sum LICENSE $folders | grep -zv -e /testdata/ -e '_test\.go$' -e '\.md$' |
	xargs -0 cp --parents --no-preserve=mode -t "$out"

# The package testdata holds the built-in canisters and workloads. The rest of its folder is fixtures.
go list -f '{{range .GoFiles}}testdata/{{println .}}{{end}}{{range .EmbedFiles}}testdata/{{println .}}{{end}}' ./testdata |
	xargs cp --parents --no-preserve=mode -t "$out"
