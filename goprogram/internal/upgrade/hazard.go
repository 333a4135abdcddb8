package upgrade

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// A hazard is a dependence of the state on something that an upgrade changes, and that the saved values do not show. An
// example is an object's address that the program has stored as a number. Only the source shows a hazard, so the module
// refuses every upgrade until the next version accepts the loss.

var (
	// takesAddress matches the functions that return an address as a number.
	takesAddress = regexp.MustCompile(`^\(reflect\.Value\)\.(Pointer|UnsafeAddr)$`)
	// formatsText matches the functions that return formatted text, which the program may keep. That errs towards a
	// hazard if the text is only logged.
	formatsText = regexp.MustCompile(`^fmt\.(Sprint|Append)`)
	// changesUnwatched matches the functions that store data in variables which an upgrade does not watch, mostly in
	// the standard library. The analysis does not read their source, so a setter that this list lacks is undone without
	// a warning.
	changesUnwatched = regexp.MustCompile(`^((log|log/slog|runtime/debug)\.Set|` +
		`github\.com/google/uuid\.Set(Node|Clock)|expvar\.(New|Publish|Get)|mime\.AddExtensionType|` +
		`flag\.(Set$|Var|Func|Text|Bool|U?[Ii]nt|Float|String|Duration))`)
)

func (a *Analysis) addHazard(l state.Loss) { a.found.Hazards = ordered.Add(a.found.Hazards, l) }

// findHazards finds the hazards in a function of the user's. isPostInit says that the function may run after
// initialization. Only then is a changed variable a hazard, since an upgrade repeats initialization.
func (c *variableChecker) findHazards(fn *ast.FuncDecl, isPostInit bool) {
	name := c.functionName(fn)
	add := func(at token.Pos, text string) {
		if !c.drops(name) {
			c.warn(at, "an upgrade will fail, since %s %s. If no data depends on that, write //lockstep:drop %[1]s",
				name, text)
		}
		c.addHazard(state.Loss{Name: name, Text: name + " " + text})
	}

	for call := range gosource.Nodes[*ast.CallExpr](fn) {
		if c.revealsAddress(call) {
			add(call.Pos(), "turns an address into data, and an upgrade moves all objects")
		} else if callee := c.CalleeName(call); isPostInit && changesUnwatched.MatchString(callee) {
			add(call.Pos(), "calls "+callee+", whose data an upgrade resets")
		}
	}

	// The standard library's variables are not watched. A hazard refuses every upgrade, so only a certain, direct
	// assignment to such a variable counts.
	for _, site := range c.changesIn(effects.Changes, effects.Yes, fn) {
		if isPostInit && !site.InCall && c.IsStandard(site.Variable.Pkg().Path()) {
			add(site.Pos, "changes "+c.variableName(site.Variable)+", which an upgrade resets")
		}
	}
}

// revealsAddress reports whether a call turns an address into data: a conversion of an unsafe.Pointer to uintptr, a
// method of reflect.Value that returns an address, or a function of package fmt that formats one.
func (s *Source) revealsAddress(call *ast.CallExpr) bool {
	isBasic := func(e ast.Expr, kind types.BasicKind) bool {
		basic, ok := s.Info.TypeOf(e).Underlying().(*types.Basic)
		return ok && basic.Kind() == kind
	}
	if s.Info.Types[call.Fun].IsType() {
		return isBasic(call, types.Uintptr) && isBasic(call.Args[0], types.UnsafePointer)
	}

	printsAddress := func(arg ast.Expr) bool {
		// Package fmt prints the address of a pointer to a basic value, unless a method formats it.
		if p, ok := s.Info.TypeOf(arg).Underlying().(*types.Pointer); ok {
			return gotypes.Is[*types.Basic](p.Elem()) && types.NewMethodSet(p).Len() == 0
		}
		v := s.Info.Types[arg].Value
		return v != nil && v.Kind() == constant.String &&
			strings.Contains(strings.ReplaceAll(constant.StringVal(v), "%%", ""), "%p")
	}
	callee := s.CalleeName(call)
	formatsAddress := formatsText.MatchString(callee) && slices.ContainsFunc(call.Args, printsAddress)
	return formatsAddress || takesAddress.MatchString(callee)
}
