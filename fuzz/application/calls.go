package application

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// shownCall is the number of characters of a call that an error quotes.
const shownCall = 80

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
			return nil, fmt.Errorf("%s %q: %w", flag, textfile.Shorten(text, shownCall), err)
		}
		calls = append(calls, call)
	}
	return calls, nil
}

// parseCall reads [WEIGHT] [NAME.]METHOD [ARG].
func parseCall(text string, modules []workload.Module, query bool) (call workload.Call, err error) {
	call = workload.Call{Query: query, Weight: 1}
	word, rest, _ := strings.Cut(strings.TrimSpace(text), " ")
	if n, err := strconv.Atoi(word); err == nil {
		if n < 1 || n > 1_000_000 {
			return call, fmt.Errorf("the weight %d is not within 1 and 1000000", n)
		}
		call.Weight = n
		word, rest, _ = strings.Cut(strings.TrimSpace(rest), " ")
	}

	m, word, err := findMethod(modules, word)
	if err != nil {
		return call, err
	}
	call.Canister, call.Method = m.Name, word
	if query && !slices.Contains(m.AllQueries(), word) {
		return call, fmt.Errorf("method %q of module %s is an update: use --call",
			goterms.Of(*m)[m.Name].Method(word), m.Name)
	}
	if !query && !slices.Contains(m.Updates, word) && !slices.Contains(m.Queries, word) {
		return call, fmt.Errorf("method %q of module %s is a composite query: use --query", word, m.Name)
	}

	var described *candid.Method
	if m.Interface != nil {
		described = m.Interface.Methods[word]
	}

	// Without ARG, arguments are generated if the method has declared types.
	if rest = strings.TrimSpace(rest); rest == "" {
		call.Draw = described != nil
		return call, nil
	}
	fromJSON := func(text string) ([]byte, error) { return m.CheckedArgument(word, text) }
	call.Arg, err = argument(m, rest, described, fromJSON)
	return call, err
}

// findMethod returns the module and the exported method that [NAME.]METHOD denotes. Without NAME, the first of the
// user's modules takes precedence. Otherwise exactly one module must export the method.
func findMethod(modules []workload.Module, word string) (*workload.Module, string, error) {
	// Names and methods may contain dots, so try every module.
	var missing error
	for i := range modules {
		m := &modules[i]
		if method, named := strings.CutPrefix(word, m.Name+"."); named {
			if exported, ok := exportedName(m, method); ok {
				return m, exported, nil
			}
			missing = notExported(m, method)
		}
	}
	if missing != nil {
		return nil, "", missing
	}

	if exported, ok := exportedName(&modules[0], word); ok && !modules[0].Installed {
		return &modules[0], exported, nil
	}
	found := slices.DeleteFunc(slices.Clone(modules), func(m workload.Module) bool {
		_, ok := exportedName(&m, word)
		return !ok
	})
	switch {
	case len(found) == 0 && len(modules) == 1:
		return nil, "", notExported(&modules[0], word)
	case len(found) == 0:
		var all []string
		for i := range modules {
			all = append(all, modules[i].Name+" exports "+methodNames(&modules[i]))
		}
		return nil, "", wording.Errorf("no canister exports the method %q; %s", word, strings.Join(all, "; "))
	case len(found) > 1:
		return nil, "", fmt.Errorf("%s export the method %q: write NAME.%s", moduleNames(found), word, word)
	}
	exported, _ := exportedName(&found[0], word)
	return &found[0], exported, nil
}

// exportedName returns the name under which m exports a method. A Go package's method may be written as in its source.
func exportedName(m *workload.Module, method string) (name string, ok bool) {
	all := slices.Concat(m.Updates, m.AllQueries())
	if m.IsGoPackage() && !slices.Contains(all, method) {
		method = metadata.ExportedName(method)
	}
	return method, slices.Contains(all, method)
}

func notExported(m *workload.Module, method string) error {
	return fmt.Errorf("module %s does not export the method %q; it exports %s", m.Name, method, methodNames(m))
}

func methodNames(m *workload.Module) string {
	methods := goterms.Of(*m)[m.Name].Join(slices.Concat(m.Updates, m.AllQueries()))
	return textfile.Escape(cmp.Or(methods, "none"), "")
}

func moduleNames(modules []workload.Module) string {
	return strings.Join(namesOf(modules), ", ")
}
