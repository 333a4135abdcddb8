package runner

import (
	"strconv"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/symbol"
)

// Coverage holds the coverage of each module that ran with probes.
type Coverage map[canister.ModuleHash]*ModuleCoverage

// ModuleCoverage says for each control-flow edge of a module whether it was taken.
type ModuleCoverage struct {
	Module *canister.Module
	Taken  []bool
}

// FunctionCoverage is the coverage of one function.
type FunctionCoverage struct {
	Name string `json:"name"`
	// Taken is the number of the function's edges that were taken.
	Taken int `json:"taken"`
	// Edges is the number of all its control-flow edges.
	Edges int `json:"edges"`
}

// functions returns the coverage of a module's functions, in the order of the code.
func (all Coverage) functions(hash canister.ModuleHash) (list []FunctionCoverage) {
	c := all[hash]
	if c == nil {
		return nil
	}
	first := c.Module.Probes.FirstEdge
	for i, name := range c.Module.Program.ShownNames() {
		f := FunctionCoverage{Name: functionName(name, i), Edges: first[i+1] - first[i]}
		for _, taken := range c.Taken[first[i]:first[i+1]] {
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
	return display.OneLine(symbol.Demangle(name))
}
