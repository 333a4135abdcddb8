package gobuild

import (
	"encoding/json"
	"go/ast"
	"go/constant"
	"slices"
	"unicode/utf8"

	wasmprogram "github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// Constants are values from the source of the user's packages, for a fuzzer. The binary is a poor source of them: its
// strings have no separators, short ones are compiled into comparisons of bytes, and most integers are addresses.
type Constants = hints.Constants

const (
	// constantsMetadata names the private metadata section that has a module's Constants as JSON.
	constantsMetadata = hints.ConstantsMetadata
	// maxConstants limits the number of integers, and the number of strings, in one Constants.
	maxConstants = 1024
	// maxStringBytes is the length of the longest string that is kept.
	maxStringBytes = 64
)

// ConstantsOf returns the constants of a built package. Other modules have none.
func ConstantsOf(p *wasmprogram.Program) Constants {
	text, _ := p.Metadata(constantsMetadata)
	return hints.ParseConstants(text)
}

// constants returns the values of the constant expressions in the user's packages, beginning with the root.
func constants(code *gosource.Code) (c Constants) {
	visit := func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok && createsError(code, call) {
			return false
		}
		if e, ok := n.(ast.Expr); ok && code.Info.Types[e].Value != nil {
			addValue(&c, code.Info.Types[e].Value)
			return false
		}
		return true
	}

	// The root package comes first, so that the limit drops the constants of its dependencies.
	for _, p := range slices.Backward(code.UserPackages) {
		for _, file := range p.Files {
			ast.Inspect(file, visit)
		}
	}
	return c
}

// createsError reports whether call creates an error. The constants in such a call are messages, with which no argument
// is compared. It knows only the standard library, so the messages of other libraries become constants, which are
// useless but harmless.
func createsError(code *gosource.Code, call *ast.CallExpr) bool {
	name := code.CalleeName(call)
	return name == "errors.New" || name == "fmt.Errorf"
}

// addValue adds v to c if it is an integer or a string that is worth trying as an argument. An unsigned integer above
// the range of int64 keeps its bits.
func addValue(c *Constants, v constant.Value) {
	switch v.Kind() {
	case constant.Int:
		n, exact := constant.Int64Val(v)
		if unsigned, fits := constant.Uint64Val(v); fits {
			n, exact = int64(unsigned), true
		}
		if exact && (n < 0 || n > 2) { // a fuzzer tries the smallest numbers anyway
			c.Integers = addConstant(c.Integers, n)
		}
	case constant.String:
		if text := constant.StringVal(v); text != "" && len(text) <= maxStringBytes && utf8.ValidString(text) {
			c.Strings = addConstant(c.Strings, text)
		}
	}
}

// addConstant appends v to list, unless list has it already or is full.
func addConstant[T comparable](list []T, v T) []T {
	if len(list) == maxConstants || slices.Contains(list, v) {
		return list
	}
	return append(list, v)
}

// constantsSection returns the contents of the section constantsMetadata.
func constantsSection(code *gosource.Code) string {
	text, _ := json.Marshal(constants(code)) // integers and strings always marshal
	return string(text)
}
