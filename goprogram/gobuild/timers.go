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

// timerRefusal returns an error that lists the timers which may outlive the call that starts them, or nil. On a cluster
// nothing runs between calls, so such a timer would never fire. A //lockstep:accept excuses a timer.
func timerRefusal(code *gosource.Code, p *program) error {
	if !usesTimerStarter(code) {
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

// usesTimerStarter reports whether the user's code mentions one of the timerStarters. Most programs do not, and need no
// timerWalk.
func usesTimerStarter(code *gosource.Code) bool {
	for _, o := range code.Info.Uses {
		if fn, ok := o.(*types.Func); ok && fn.Pkg() != nil && fn.Pkg().Path() == "time" &&
			slices.Contains(timerStarters, fn.FullName()) {
			return true
		}
	}
	return false
}

// timerFinding returns the finding by which a //lockstep:accept excuses the timer that n starts. It is named after the
// function around n, or "init" outside functions.
func timerFinding(code *gosource.Code, n ast.Node) accept.Finding {
	name := "init"
	if decl := gosource.Around[*ast.FuncDecl](code, n); decl != nil { // also around a function literal
		fn := code.Info.Defs[decl.Name].(*types.Func)
		name = strings.Replace(fn.FullName(), fn.Pkg().Path()+".", "", 1)
	}
	return accept.In(accept.Timer, name)
}

func (p *program) accepts(f accept.Finding) bool { return accept.NewSet(p.accepted).Accepts(f) }
