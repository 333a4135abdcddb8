package workload

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// This file records in a history's header what the checks must know of the load. A history that is judged again
// then gets the same verdict.

// HeaderParameters returns the header's parameters for a load, which may be nil: whether its calls are generated, and
// which methods of Go packages no message can call, or no generated one.
func HeaderParameters(load *Load) (parameters []history.Parameter) {
	if load == nil {
		return nil
	}
	if load.Generated {
		parameters = append(parameters, history.GeneratedCalls)
	}

	var leftOut, needGoValues []string
	for _, m := range load.Modules {
		for _, method := range m.LeftOut {
			leftOut = append(leftOut, m.Name+"."+method)
		}
		for _, method := range m.NeedGoValues {
			needGoValues = append(needGoValues, m.Name+"."+m.GoMethods[method])
		}
	}
	if len(needGoValues) > 0 && load.Generated {
		parameters = append(parameters,
			history.Parameter{Name: "methods for Go values", Value: strings.Join(needGoValues, ", ")})
	}
	if len(leftOut) > 0 {
		parameters = append(parameters, history.Parameter{Name: "methods left out", Value: strings.Join(leftOut, ", ")})
	}
	return parameters
}

// HeaderGoMethods returns the header's GoMethods for a load, which may be nil.
func HeaderGoMethods(load *Load) (names map[string]string) {
	if load == nil {
		return nil
	}
	for _, m := range load.Modules {
		for method, name := range m.GoMethods {
			// A verdict would list these as never called.
			isSkipped := slices.Contains(m.SnapshotPair, method) || slices.Contains(m.NeedGoValues, method)
			if isSkipped && (load.Generated || method == metadata.SkipExport) {
				continue
			}
			if names == nil {
				names = map[string]string{}
			}
			names[m.Name+"."+method] = name
		}
	}
	return names
}
