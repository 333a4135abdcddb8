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

// A hazard is a way in which the state may depend on something that an upgrade changes, and that memory does not show.
// The source shows it, so the module refuses every upgrade until the next version accepts the loss.

var (
	// takesAddress matches the functions that return an address as a number.
	takesAddress = regexp.MustCompile(`^\(reflect\.Value\)\.(Pointer|UnsafeAddr)$`)
	// formatsText matches the functions whose text the program may keep. That errs towards a hazard for a text
	// that is only logged.
	formatsText = regexp.MustCompile(`^fmt\.(Sprint|Append)`)
	// changesUnwatched matches the functions that store data in variables that an upgrade does not watch. No source
	// shows them, so one that this list lacks is reset in silence.
	changesUnwatched = regexp.MustCompile(`^((log|log/slog|runtime/debug)\.Set|` +
		`github\.com/google/uuid\.Set(Node|Clock)|expvar\.(New|Publish|Get)|mime\.AddExtensionType|` +
		`flag\.(Set$|Var|Func|Text|Bool|U?[Ii]nt|Float|String|Duration))`)
)

func (a *Analysis) addHazard(l state.Loss) { a.found.Hazards = ordered.Add(a.found.Hazards, l) }

// findHazards finds the hazards in a function of the user's. later reports whether it may run after initialization.
func (c *variableChecker) findHazards(fn *ast.FuncDecl, later bool) {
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
		} else if callee := c.CalleeName(call); later && changesUnwatched.MatchString(callee) {
			add(call.Pos(), "calls "+callee+", whose data an upgrade resets")
		}
	}

	// A hazard refuses every upgrade, so only an assignment that the source shows is one.
	for _, site := range c.changesIn(effects.Changes, effects.Yes, fn) {
		if later && !site.InCall && c.IsStandard(site.Variable.Pkg().Path()) {
			add(site.Pos, "changes "+c.variableName(site.Variable)+", which an upgrade resets")
		}
	}
}

func (s *Source) revealsAddress(call *ast.CallExpr) bool {
	isBasic := func(e ast.Expr, kind types.BasicKind) bool {
		basic, ok := s.Info.TypeOf(e).Underlying().(*types.Basic)
		return ok && basic.Kind() == kind
	}
	if s.Info.Types[call.Fun].IsType() {
		return isBasic(call, types.Uintptr) && isBasic(call.Args[0], types.UnsafePointer)
	}

	printsAddress := func(arg ast.Expr) bool {
		// Package fmt follows only pointers to compound values, unless a method formats the value.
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
