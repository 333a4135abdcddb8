package gobuild

import (
	"encoding/json"
	"go/ast"
	"go/constant"
	"slices"
	"unicode/utf8"

	wasmprogram "github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// Constants are values from the source of the user's packages, for a fuzzer. The binary is a poor source of them: its
// strings have no separators, short ones are compiled into comparisons of bytes, and most integers are addresses.
type Constants = hints.Constants

const (
	// constantsMetadata names the private metadata section that has a module's Constants as JSON.
	constantsMetadata = hints.ConstantsMetadata
	// A module has at most maxConstants of each kind, and no string of more than maxStringBytes.
	maxConstants, maxStringBytes = 1024, 64
)

// ConstantsOf returns the constants of a built package. Other modules have none.
func ConstantsOf(p *wasmprogram.Program) Constants {
	text, _ := p.Metadata(constantsMetadata)
	return hints.ParseConstants(text)
}

// constants returns the values of the constant expressions in the user's packages, beginning with the root.
func (s *source) constants() (c Constants) {
	visit := func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok && s.makesMessage(call) {
			return false
		}
		if e, ok := n.(ast.Expr); ok && s.Info.Types[e].Value != nil {
			addValue(&c, s.Info.Types[e].Value)
			return false
		}
		return true
	}
	for _, p := range slices.Backward(s.Users) {
		for _, file := range p.Files {
			ast.Inspect(file, visit)
		}
	}
	return c
}

// makesMessage reports whether call creates an error, whose text no argument is compared with. It knows only
// the standard library, so the messages of other libraries become constants, which are useless but harmless.
func (s *source) makesMessage(call *ast.CallExpr) bool {
	name := s.CalleeName(call)
	return name == "errors.New" || name == "fmt.Errorf"
}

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

func addConstant[T comparable](list []T, v T) []T {
	if len(list) == maxConstants || slices.Contains(list, v) {
		return list
	}
	return append(list, v)
}

// constantsSection returns the contents of the section constantsMetadata.
func (s *source) constantsSection() string {
	text, _ := json.Marshal(s.constants()) // integers and strings always marshal
	return string(text)
}
