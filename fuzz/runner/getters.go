package runner

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// A getter is a method of a raft.FSM that only reads, and that the build therefore offers as a query. Some getters use
// the server around the machine, such as its *raft.Raft, which does not exist in a module. Only a call shows that, so
// this file tries each getter before a search.

// getterTrials is the number of random arguments for which a getter must trap to count as broken.
const getterTrials = 8

// DropBrokenGetters keeps generated calls away from the getters that panic or block in the initial state, and lists
// them in App.BrokenGetters. No runner of t may be in use.
func (t *Target) DropBrokenGetters(engine *canister.Engine) (err error) {
	hasGetters := func(a *App) bool { return a.FSM != nil && len(a.FSM.Getters) > 0 }
	if !slices.ContainsFunc(t.Apps, hasGetters) {
		return nil
	}

	r, err := t.NewRunner(fsm.Config{Engine: engine})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()

	for _, a := range t.Apps {
		for i := 0; hasGetters(a) && i < len(a.FSM.Getters); i++ {
			name := a.FSM.Getters[i]
			if broken, err := r.isBroken(a.First.ByName[name]); err != nil {
				return err
			} else if broken {
				a.BrokenGetters = append(a.BrokenGetters, name)
				a.First.dropGetter(name)
				a.Last.dropGetter(name)
			}
		}
	}
	return nil
}

// isBroken reports whether a getter traps for all of getterTrials arguments, or runs out of fuel for one. m may be nil.
// A getter that the user has named in Config.Calls is never broken.
func (r *Runner) isBroken(m *Method) (bool, error) {
	if m == nil || !value.HaveValues(m.Types) || len(r.Config.Calls) > 0 && m.Weight > 0 {
		return false, nil
	}

	random := rand.New(rand.NewPCG(1, 1))
	for range getterTrials {
		arg, err := candid.Encode(candid.Example(m.Types, random), m.Types)
		if err != nil {
			return false, nil
		}

		q := fsm.Query{Canister: m.Canister, Method: m.Export, Arg: arg, Caller: r.Owner()}
		switch result, err := r.Explorer.Query(q, maxAllowance); {
		case errors.Is(err, fsm.ErrMaxFuel) || result.Status == fsm.StatusOutOfFuel:
			return true, nil
		case err != nil || result.Status != fsm.StatusTrapped:
			return false, err
		}
	}
	return true, nil
}

// dropGetter keeps generated calls, and the queries around an upgrade, away from the named getter.
func (r *Release) dropGetter(name string) {
	r.Methods = slices.DeleteFunc(r.Methods, func(m *Method) bool { return m.Export == name })
	if m := r.ByName[name]; m != nil {
		m.withheld = true
	}
}

// BrokenGettersNote returns a clause that names BrokenGetters, or "" if there are none.
func (a *App) BrokenGettersNote() string {
	var names []string
	for _, export := range a.BrokenGetters {
		names = append(names, a.GoMethods[export])
	}
	if names == nil {
		return ""
	}
	return a.Name + " has getters that panic or block from the start, and are not called: " + strings.Join(names, ", ")
}

// noteDoubtfulGetters adds a note for each getter of a that a search has left out because it writes or uses local data
// (see gostate.DoubtfulGetters).
func (t *Target) noteDoubtfulGetters(r *Result, a *App) {
	if r.Replays != nil || len(t.Config.Calls) > 0 {
		return
	}
	for _, export := range gostate.DoubtfulGetters(a.Wasm) {
		if !slices.Contains(a.BrokenGetters, export) {
			r.addNote(wording.Format("%s gets no generated calls, since it writes or uses local data. To test it, "+
				"name the calls with --call and --query.", wording.Method(sequence.MethodText(a.Name, export))))
		}
	}
}
