package gobuild

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"reflect"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/internal/infer"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// maxHintValues limits the number of constants in one hint, and the number of regular expressions in a module's hints.
const maxHintValues = 64

// hinter collects the hints that help a search to generate arguments: for each place in a method's parameters and
// results, the Go type, its constants, and the constants with which the code compares the value. The path of a place
// must match the Candid types that describer writes.
type hinter struct {
	*gosource.Code
	classifier *typeClassifier
	// section has the hints so far.
	section hints.Section
	// compared has the constants with which the code compares each field or parameter.
	compared map[types.Object]*Constants
	// conversions has the fields and parameters that the code converts to an enumeration, as in Mode(r.Mode).
	conversions infer.Conversions
	// seen has the types that add has entered. A defined type gets its hints once, as the interface defines it once.
	seen map[string]bool
}

// hintsSection returns the contents of the section hints.Metadata.
func hintsSection(c *typeClassifier, p *program) string {
	h := &hinter{Code: c.Code, classifier: c, compared: map[types.Object]*Constants{}, seen: map[string]bool{},
		conversions: infer.FindConversions(c.Code)}
	h.section.Params = map[string][]string{}
	h.section.Enums = enums(c.Code)

	// The comparisons must be known before add looks them up for each place.
	for _, file := range c.Files {
		ast.Inspect(file, h.inspect)
	}

	for _, m := range p.methods {
		if m.kind != property {
			h.addMethod(m)
		}
	}
	return h.section.Encode()
}

// inspect notes comparisons with constants, and regular expressions. It does not follow values, so it misses the
// comparison of a copy. Hints only steer generated calls.
func (h *hinter) inspect(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.BinaryExpr:
		if n.Op.Precedence() == token.EQL.Precedence() { // any comparison
			h.compare(n.X, n.Y)
			h.compare(n.Y, n.X)
		}
	case *ast.SwitchStmt:
		for _, clause := range n.Body.List {
			for _, e := range clause.(*ast.CaseClause).List {
				h.compare(n.Tag, e)
			}
		}
	case *ast.CallExpr:
		h.addPattern(n)
		if format := textTests[h.CalleeName(n)]; format != "" && len(n.Args) == 2 {
			h.compareText(n.Args[0], n.Args[1], format)
		}
	}
	return true
}

// textTests maps a function that tests a text against a constant to the format of a text that passes. The operands of a
// format are the constant and a letter: strings.HasPrefix(key, "user/") gives "user/a".
var textTests = map[string]string{
	"strings.HasPrefix": "%[1]s%[2]c", "strings.CutPrefix": "%[1]s%[2]c",
	"strings.HasSuffix": "%[2]c%[1]s", "strings.CutSuffix": "%[2]c%[1]s",
	"strings.Contains": "%[2]c%[1]s%[2]c", "strings.Cut": "%[2]c%[1]s%[2]c",
	"strings.EqualFold": "%[1]s",
}

// compareText notes two texts that pass the test of variable against other, if other is a constant string. format is
// from textTests.
func (h *hinter) compareText(variable, other ast.Expr, format string) {
	v := h.Info.Types[other].Value
	if v == nil || v.Kind() != constant.String {
		return
	}
	for _, letter := range "ab" {
		h.noteCompared(variable, constant.MakeString(fmt.Sprintf(format, constant.StringVal(v), letter)))
	}
}

// compare notes the comparison of variable with other, if other is a constant. For path.Ext(name) == ".txt", it notes
// names with that ending.
func (h *hinter) compare(variable, other ast.Expr) {
	call, isCall := h.unwrapped(variable).(*ast.CallExpr)
	if isCall && slices.Contains([]string{"path.Ext", "path/filepath.Ext"}, h.CalleeName(call)) {
		h.compareText(call.Args[0], other, textTests["strings.HasSuffix"])
	} else if v := h.Info.Types[other].Value; v != nil {
		h.noteCompared(variable, v)
	}
}

// unwrapped returns e without parentheses, and without calls that only normalize a text, such as strings.ToLower.
func (h *hinter) unwrapped(e ast.Expr) ast.Expr {
	e = ast.Unparen(e)
	call, ok := e.(*ast.CallExpr)
	if ok && slices.Contains([]string{"strings.ToLower", "strings.ToUpper", "strings.TrimSpace"}, h.CalleeName(call)) {
		return h.unwrapped(call.Args[0])
	}
	return e
}

// noteCompared adds v to the constants of a field or parameter. It ignores any other expression.
func (h *hinter) noteCompared(variable ast.Expr, v constant.Value) {
	variable = h.unwrapped(variable)
	if pointer, ok := variable.(*ast.StarExpr); ok {
		variable = pointer.X
	}
	if selector, ok := variable.(*ast.SelectorExpr); ok {
		variable = selector.Sel
	}
	if id, ok := variable.(*ast.Ident); ok && h.Info.Uses[id] != nil {
		o := h.Info.Uses[id]
		if h.compared[o] == nil {
			h.compared[o] = new(Constants)
		}
		addHintValue(h.compared[o], v)
	}
}

// addHintValue is like addValue, but keeps the smallest numbers too.
func addHintValue(c *Constants, v constant.Value) {
	if len(c.Integers)+len(c.Strings) == maxHintValues {
		return
	}
	if n, exact := constant.Int64Val(constant.ToInt(v)); exact {
		c.Integers = addConstant(c.Integers, n)
		return
	}
	addValue(c, v)
}

// addPattern notes the constant pattern in a call of package regexp.
func (h *hinter) addPattern(call *ast.CallExpr) {
	if len(call.Args) == 0 || len(h.section.Patterns) == maxHintValues {
		return
	}
	name := h.CalleeName(call)
	compiles := name == "regexp.MustCompile" || name == "regexp.Compile" || name == "regexp.MatchString"
	if v := h.Info.Types[call.Args[0]].Value; compiles && v != nil {
		h.section.Patterns = addConstant(h.section.Patterns, constant.StringVal(v))
	}
}

// addMethod adds the names of m's parameters, and the hints for its parameters and results.
func (h *hinter) addMethod(m method) {
	for i, v := range gotypes.Params(m.fn) {
		h.section.Params[m.name] = append(h.section.Params[m.name], codec.SnakeCase(v.Name()))
		h.add(hints.Place{Method: m.name, Path: []string{strconv.Itoa(i)}}, v.Type(), v)
	}

	// A method that can fail returns a variant, whose case Ok has the other results: see describer.results.
	results, fails := gotypes.Results(m.fn)
	for i, t := range results {
		path := []string{strconv.Itoa(i)}
		if fails && len(results) == 1 {
			path = []string{"0", "Ok"}
		} else if fails {
			path = []string{"0", "Ok", strconv.Itoa(i)}
		}
		h.add(hints.Place{Method: m.name, Result: true, Path: path}, t, nil)
	}
}

// add adds the hints for a value of type t, and for those within it. holder is its field or parameter, or nil.
func (h *hinter) add(at hints.Place, t types.Type, holder types.Object) {
	t = types.Unalias(t)
	named, isDefined := t.(*types.Named)
	isBasic := gotypes.Is[*types.Basic](t)
	isTime := gotypes.IsNamed(t, "time", "Time") || gotypes.IsNamed(t, "time", "Duration")
	if isTime || h.classifier.isJSONValue(t) || (isDefined && !isBasic && h.seen[t.String()]) {
		return
	}
	h.seen[t.String()] = true

	at.Hint = hints.Hint{}
	if isDefined && named.Obj().Pkg() != nil {
		at.Type = named.Obj().Pkg().Name() + "." + named.Obj().Name()
		at.Declared = h.declared(named)
		at.Closed = gotypes.Unmarshaler(t) != nil && isEnumeration(at.Declared)
		if h.section.Enums[gotypes.QualifiedName(named)] != nil {
			at.Enum = gotypes.QualifiedName(named)
		}
	}
	if converted := h.conversions[holder]; isBasic && !isDefined && converted != nil {
		at.Declared = h.declared(converted)
	}
	if c := h.compared[holder]; isBasic && c != nil {
		at.Compared = *c
	}

	// A basic type, or one that is sent as text, has no parts in the interface.
	isLeaf := isBasic || (gotypes.IsText(t) && !gotypes.EmbedsText(t))
	if array, ok := t.Underlying().(*types.Array); ok && !isLeaf {
		at.Length = int(array.Len())
	}
	if !reflect.ValueOf(at.Hint).IsZero() {
		h.section.Places = append(h.section.Places, at)
	}
	if !isLeaf {
		h.addInner(at, t, holder)
	}
}

// addInner adds the hints for the elements or fields of t.
func (h *hinter) addInner(at hints.Place, t types.Type, holder types.Object) {
	inner := func(names ...string) hints.Place {
		return hints.Place{Method: at.Method, Result: at.Result, Path: slices.Concat(at.Path, names)}
	}

	switch u := t.Underlying().(type) {
	case *types.Map:
		h.add(inner(hints.Element, "0"), u.Key(), nil)
		h.add(inner(hints.Element, "1"), u.Elem(), nil)
	case interface{ Elem() types.Type }:
		h.add(inner(hints.Element), u.Elem(), holder)
	case *types.Struct:
		for _, f := range gotypes.SentFields(u) {
			h.add(inner(codec.SnakeCase(f.Name())), f.Type(), f)
		}
	}
}

// declared returns the values of the constants of type t.
func (h *hinter) declared(t *types.Named) (all Constants) {
	for _, c := range h.ConstantsOf(t) {
		addHintValue(&all, c.Val())
	}
	return all
}

// isEnumeration reports whether constants look like all values of their type: several texts, or numbers without a gap.
// Limits and units have gaps. A wrong guess only narrows the values that clients send.
func isEnumeration(c hints.Constants) bool {
	if n := len(c.Integers); n > 1 {
		return slices.Max(c.Integers)-slices.Min(c.Integers) == int64(n-1)
	}
	return len(c.Strings) > 1
}
