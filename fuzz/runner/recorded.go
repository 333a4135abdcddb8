package runner

import (
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// A recording has the entries that a raft.FSM has applied in the user's own tests or commands. This file lets a search
// use them as arguments.

// ChoosesEntries reports whether a is a raft.FSM whose entries the search may choose: Config.Calls neither excludes
// Apply nor prescribes its arguments.
func (a *App) ChoosesEntries() bool {
	m := a.Last.ByName[metadata.ApplyExport]
	return a.FSM != nil && slices.Contains(a.Last.Methods, m) && (len(m.Args) == 0 || m.recorded)
}

// UseRecorded marks args as given entries. If the format of the commands is unknown, it also makes a search choose the
// arguments of Apply from args, since random bytes would only test the decoder. It must be called before the target has
// runners.
func (a *App) UseRecorded(args [][]byte) {
	for _, arg := range args {
		a.givenEntries[string(arg)] = true
	}

	for _, r := range []*Release{a.First, a.Last} {
		if m := r.ByName[metadata.ApplyExport]; m != nil && m.kinds == nil {
			m.Args = args
			m.recorded = true
		}
	}
}

// SimilarCommand returns the kind of command that is nearest to an argument of m, and a typed argument of that kind for
// a search to vary. It returns nil if the format is unknown, or if the typed argument would hold no value.
func (r *Release) SimilarCommand(m *Method, arg []byte) (kind *Method, typed []byte) {
	form, typed := r.Commands[m.Name].Nearest(arg)
	i := slices.IndexFunc(m.kinds, func(kind *Method) bool { return kind.form == form })
	if i < 0 || len(typed) == len(m.kinds[i].Header) {
		return nil, nil
	}
	return m.kinds[i], typed
}
