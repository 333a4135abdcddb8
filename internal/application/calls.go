package application

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
)

// parseCalls parses the values of --call and --query.
func parseCalls(updates, queries []string, modules []workload.Module) (calls []workload.Call, err error) {
	for i, text := range slices.Concat(updates, queries) {
		query := i >= len(updates)
		call, err := parseCall(text, modules, query)
		if err != nil {
			flag := "--call"
			if query {
				flag = "--query"
			}
			return nil, fmt.Errorf("%s %q: %w", flag, text, err)
		}
		calls = append(calls, call)
	}
	return calls, nil
}

// parseCall reads [WEIGHT] [NAME.]METHOD [ARG].
func parseCall(text string, modules []workload.Module, query bool) (call workload.Call, err error) {
	call = workload.Call{Message: workload.Message{Canister: modules[0].Name, Query: query}, Weight: 1}
	word, rest, _ := strings.Cut(strings.TrimSpace(text), " ")
	if n, err := strconv.Atoi(word); err == nil {
		if n < 1 || n > 1_000_000 {
			return call, fmt.Errorf("the weight %d is not within 1 and 1000000", n)
		}
		call.Weight = n
		word, rest, _ = strings.Cut(strings.TrimSpace(rest), " ")
	}
	m, named := &modules[0], false
	if name, method, ok := strings.Cut(word, "."); ok {
		if i := slices.IndexFunc(modules, func(m workload.Module) bool { return m.Name == name }); i >= 0 {
			m, word, named = &modules[i], method, true
		}
	}
	if !named && m.Installed {
		if m, err = exporter(modules, word); err != nil {
			return call, err
		}
	}
	call.Canister, call.Method = m.Name, word
	if all := slices.Concat(m.Updates, m.AllQueries()); !slices.Contains(all, word) {
		return call, fmt.Errorf("module %s does not export the method %q; it exports %s", m.Name, word,
			cmp.Or(strings.Join(all, ", "), "none"))
	}
	if query && !slices.Contains(m.AllQueries(), word) {
		return call, fmt.Errorf("method %q of module %s is an update: use --call", word, m.Name)
	}
	if !query && !slices.Contains(m.Updates, word) && !slices.Contains(m.Queries, word) {
		return call, fmt.Errorf("method %q of module %s is a composite query: use --query", word, m.Name)
	}
	var described *candid.Method
	if m.Interface != nil {
		described = m.Interface.Methods[word]
	}
	if rest = strings.TrimSpace(rest); rest == "" {
		call.Draw = described != nil
		return call, nil
	}
	var types []*candid.Type
	if described != nil {
		types = append([]*candid.Type{}, described.Args...)
	}
	call.Arg, err = argument(m, rest, types, described != nil)
	return call, err
}

// exporter returns the module that exports a method, for a --call that names no canister. It fails unless exactly one
// module does. As an exception, a sole module is returned without checking its exports.
func exporter(modules []workload.Module, method string) (*workload.Module, error) {
	found := slices.DeleteFunc(slices.Clone(modules), func(m workload.Module) bool {
		return !slices.Contains(m.Updates, method) && !slices.Contains(m.AllQueries(), method)
	})
	switch {
	case len(modules) == 1:
		return &modules[0], nil // the caller lists its methods
	case len(found) == 0:
		return nil, fmt.Errorf("no canister exports the method %q; the canisters are %s", method, moduleNames(modules))
	case len(found) > 1:
		return nil, fmt.Errorf("%s export the method %q: write NAME.%s", moduleNames(found), method, method)
	}
	return &found[0], nil
}

func moduleNames(modules []workload.Module) string {
	return strings.Join(namesOf(modules), ", ")
}
