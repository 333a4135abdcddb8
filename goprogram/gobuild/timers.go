package gobuild

import (
	"errors"
	"fmt"
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// timerStarters has the full names of the functions that start a timer.
var timerStarters = []string{"time.AfterFunc", "time.After", "time.NewTimer", "time.NewTicker", "time.Tick",
	"time.Sleep", "(*time.Timer).Reset", "(*time.Ticker).Reset"}

// timerRefusal returns the reason why the timers of a program keep it from a cluster, or nil.
func timerRefusal(code *gosource.Code, p *program) error {
	if !namesTimerStarter(code) {
		return nil
	}

	roots := []*types.Func{p.constructor}
	for _, m := range p.methods {
		roots = append(roots, m.fn)
	}

	var refusals []string
	values := funcValues(code)
	for _, root := range roots {
		for _, t := range timersLeftBy(code, root, values) {
			if name := timerFinding(code, t.call); !p.accepts(name) {
				text := fmt.Sprintf("%s starts a timer that outlives the call. To "+
					"accept that it never fires, write:\n\t%s", code.CalleeName(t.call), name.Line())
				refusals = ordered.Add(refusals, withPosition(code.Fset, t.call.Pos(), text))
			}
		}
	}
	if refusals == nil {
		return nil
	}
	return errors.New("the package cannot run on a cluster, where nothing runs between calls:\n" +
		strings.Join(refusals, "\n") + "\nStore a deadline and compare it with time.Now, or write //lockstep:every " +
		"above an update that does the work")
}

func namesTimerStarter(code *gosource.Code) bool {
	for _, o := range code.Info.Uses {
		if fn, ok := o.(*types.Func); ok && fn.Pkg() != nil && fn.Pkg().Path() == "time" &&
			slices.Contains(timerStarters, fn.FullName()) {
			return true
		}
	}
	return false
}

// timerFinding returns the name of a timer that n starts.
func timerFinding(code *gosource.Code, n ast.Node) accept.Finding {
	name := "init"
	if decl := gosource.Around[*ast.FuncDecl](code, n); decl != nil { // also around a function literal
		fn := code.Info.Defs[decl.Name].(*types.Func)
		name = strings.Replace(fn.FullName(), fn.Pkg().Path()+".", "", 1)
	}
	return accept.In(accept.Timer, name)
}

func (p *program) accepts(f accept.Finding) bool { return accept.NewSet(p.accepted).Accepts(f) }
