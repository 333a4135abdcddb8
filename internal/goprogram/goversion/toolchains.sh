#!/bin/sh
# Prints the toolchain of each supported version of Go, one a line, oldest first.
sed -n 's/^\t{Toolchain: "\([^"]*\)".*/\1/p' "$(dirname "$0")/table.go"
