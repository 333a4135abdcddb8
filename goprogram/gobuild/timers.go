package gobuild

import (
	"errors"
	"fmt"
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// timerStarters has the full names of the functions that start a timer.
var timerStarters = []string{"time.AfterFunc", "time.After", "time.NewTimer", "time.NewTicker", "time.Tick",
	"time.Sleep", "(*time.Timer).Reset", "(*time.Ticker).Reset"}

// timerRefusal returns the reason why the timers of a program keep it from a cluster, or nil.
func (s *source) timerRefusal(p *program) error {
	// The timers of a raft.FSM fire behind its own Raft, and twins judge them.
	if s.fsm != nil || !s.namesTimerStarter() {
		return nil
	}

	roots := []*types.Func{p.constructor}
	for _, m := range p.methods {
		roots = append(roots, m.fn)
	}

	var refusals []string
	values := s.funcValues()
	for _, root := range roots {
		for _, t := range s.timersLeftBy(root, values) {
			if name := s.timerFinding(t.call); !p.accepts(name) {
				refusals = s.add(refusals, t.call.Pos(), fmt.Sprintf("%s starts a timer that outlives the call. To "+
					"accept that it never fires, write:\n\t%s", s.CalleeName(t.call), name.Line()))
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

func (s *source) namesTimerStarter() bool {
	for _, o := range s.Info.Uses {
		if fn, ok := o.(*types.Func); ok && fn.Pkg() != nil && fn.Pkg().Path() == "time" &&
			slices.Contains(timerStarters, fn.FullName()) {
			return true
		}
	}
	return false
}

// timerFinding returns the name of a timer that n starts.
func (s *source) timerFinding(n ast.Node) accept.Finding {
	name := "init"
	if decl := gosource.Around[*ast.FuncDecl](s.Code, n); decl != nil { // also around a function literal
		fn := s.Info.Defs[decl.Name].(*types.Func)
		name = strings.Replace(fn.FullName(), fn.Pkg().Path()+".", "", 1)
	}
	return accept.In(accept.Timer, name)
}

func (p *program) accepts(f accept.Finding) bool { return accept.NewSet(p.accepted).Accepts(f) }
