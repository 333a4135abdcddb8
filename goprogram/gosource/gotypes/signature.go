package gotypes

import (
	"go/types"
	"slices"
)

// Params returns the parameters of a method that a client sends in a call: all but a leading context.Context.
func Params(fn *types.Func) []*types.Var {
	params := slices.Collect(fn.Signature().Params().Variables())
	if len(params) > 0 && IsNamed(params[0].Type(), "context", "Context") {
		return params[1:]
	}
	return params
}

// Results returns the types of the results before a final error, and whether there is such an error.
func Results(fn *types.Func) (results []types.Type, fails bool) {
	for v := range fn.Signature().Results().Variables() {
		results = append(results, v.Type())
	}
	if n := len(results); n > 0 && IsError(results[n-1]) {
		return results[:n-1], true
	}
	return results, false
}
