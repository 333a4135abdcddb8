#!/bin/sh
# Copies the manual, its examples and the files that it links to into the folder that is named. They keep their paths, so that relative links work.
set -eu
out=$(realpath -m "${1:?usage: manual.sh FOLDER}")
cd "$(dirname "$0")/.."
for file in *.md docs/*.* docs/*/*.* examples/*/*.* examples/leases/*/*.go examples/leases/*/*/*.go \
	cmd/exactly/*.md fsmtest/*.md raftguard/*.md \
	packaging/monitoring/alerts.yml packaging/monitoring/grafana.json packaging/monitoring/prometheus.yml; do
	install -Dm644 "$file" "$out/$file"
done

# In a clone, the Go examples are part of Lockstep's module. Here each is a module of its own, so that it can be copied.
# It requires the versions that Lockstep's tests use, and the oldest Go that those allow.
for example in $(find examples -name '*.go' ! -name '*_test.go' | cut -d/ -f2 | sort -u); do
	modules=$(go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}} {{.GoVersion}}{{end}}{{end}}' \
		"./examples/$example/...")
	go_version=$({ echo 1.24 && echo "$modules" | cut -d' ' -f3; } | sort -V | tail -n 1)

	folder=$out/examples/$example
	printf 'module example.com/%s\n\ngo %s\n' "$example" "$go_version" >"$folder/go.mod"
	find "$folder" -name '*.go' -exec sed -i "s|$(go list -m)/examples/|example.com/|" {} +
	if [ -n "$modules" ]; then
		printf '\nrequire (\n%s\n)\n' "$(echo "$modules" | sort -u | awk '{ print "\t" $1, $2 }')" >>"$folder/go.mod"
		install -m644 go.sum "$folder"
	fi
done

# Outside Lockstep's module, a generated client needs its own copy of the library. The generator would take minutes to
# build, but its header lets it replace this copy.
header=$(sed -n 's/^\tcopyHeader = "\(.*\)"$/\1/p' goprogram/internal/goclient/library.go)
library=internal/lockstep_client
mkdir -p "$out/examples/leases/$library/exactjson"
for file in $(cd client && find . -name '*.go' ! -name '*_test.go' ! -name source.go); do
	printf '%s\n\n//go:build go1.27\n\n' "${header:?}" | cat - "client/$file" >"$out/examples/leases/$library/$file"
done
sed -i "s|\"$(go list -m)/client|\"example.com/leases/$library|" \
	"$out/examples/leases/fixed/client/client.go"
