package fuzzer

import (
	"strconv"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/text/demangle"
)

type moduleCoverage struct {
	module *canister.Module
	taken  []bool
}

// FunctionCoverage is the coverage of one function.
type FunctionCoverage struct {
	Name  string `json:"name"`
	Taken int    `json:"taken"`
	Edges int    `json:"edges"`
}

// functions returns the coverage of a module's functions, in the order of the code. The workers must have ended.
func (t *totalCoverage) functions(hash canister.ModuleHash) (list []FunctionCoverage) {
	c := t.taken[hash]
	if c == nil {
		return nil
	}
	first := c.module.Probes.FirstEdge
	for i, name := range c.module.Program.FunctionNames() {
		f := FunctionCoverage{Name: functionName(name, i), Edges: first[i+1] - first[i]}
		for _, taken := range c.taken[first[i]:first[i+1]] {
			if taken {
				f.Taken++
			}
		}
		if f.Edges > 0 {
			list = append(list, f)
		}
	}
	return list
}

func functionName(name string, index int) string {
	if name == "" {
		return "function " + strconv.Itoa(index)
	}
	return oneLine(demangle.Name(name))
}
