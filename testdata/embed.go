// Package testdata carries the canisters and workloads that come with Lockstep inside the binary, so that the commands and the
// tests need no files beside it.
//
// The canisters' sources are in canister/NAME. Those in C are built by canister/build.sh, which also writes canister/MANIFEST;
// those in WebAssembly text are embedded as they are. The one in Go (canister/notes) is built on demand and not embedded.
package testdata

import (
	"embed"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// FS holds canister/NAME/NAME.wasm or .wat, six modules below guest, and workload/NAME.jsonl.
//
//go:embed canister/bank/bank.wasm canister/kv/kv.wasm canister/memory/memory.wasm
//go:embed canister/counter/counter.wat canister/faulty/faulty.wat canister/payer/payer.wat canister/grower/grower.wat
//go:embed canister/relay/relay.wat
//go:embed guest/heavy-enhanced.wasm guest/store-classic.wasm guest/soak/rust.wasm guest/soak/assemblyscript.wasm
//go:embed guest/soak/motoko-enhanced.wasm guest/soak/go/map.wasm.gz
//go:embed workload/*.jsonl
var FS embed.FS

// guests holds the files of the embedded canisters that bring a language's runtime along, by canister name.
var guests = map[string]string{
	"heap":      "guest/heavy-enhanced.wasm",
	"actor":     "guest/store-classic.wasm",
	"rustmap":   "guest/soak/rust.wasm",
	"scriptmap": "guest/soak/assemblyscript.wasm",
}

// Canister returns the module of an embedded canister, and its file in FS, whose ending says whether the module is binary
// (.wasm) or text (.wat). A name with a "-" is another canister of the module in front of it: kv-2 is a kv. The error for an unknown name lists the names there are.
func Canister(name string) (module []byte, file string, err error) {
	kind, _, _ := strings.Cut(name, "-")
	own := path.Join("canister", kind, kind)
	for _, file := range []string{own + ".wasm", own + ".wat", guests[kind]} {
		if module, err = FS.ReadFile(file); err == nil {
			return module, file, nil
		}
	}
	return nil, "", fmt.Errorf("no canister %q comes with Lockstep; there are %s", name, strings.Join(Canisters(), ", "))
}

// Canisters lists the names of the embedded canisters in order.
func Canisters() []string {
	all := slices.AppendSeq(names("canister"), maps.Keys(guests))
	slices.Sort(all)
	return all
}

// Workload returns the text of an embedded workload, by its name without the ending.
func Workload(name string) ([]byte, error) {
	text, err := FS.ReadFile(path.Join("workload", name+".jsonl"))
	if err != nil {
		return nil, fmt.Errorf("no workload %q comes with Lockstep; there are %s", name, strings.Join(Workloads(), ", "))
	}
	return text, nil
}

// Workloads lists the names of the embedded workloads in order.
func Workloads() []string { return names("workload") }

func names(folder string) []string {
	entries, err := FS.ReadDir(folder)
	if err != nil {
		panic(fmt.Sprintf("testdata: embedded folder %s: %v", folder, err))
	}
	var found []string
	for _, entry := range entries {
		found = append(found, strings.TrimSuffix(entry.Name(), ".jsonl"))
	}
	slices.Sort(found)
	return found
}
