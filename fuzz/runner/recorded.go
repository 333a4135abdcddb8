package runner

import (
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// ChoosesEntries reports whether a is a raft.FSM whose entries Config.Calls leaves to the search.
func (a *App) ChoosesEntries() bool {
	m := a.Last.ByName[metadata.ApplyExport]
	return a.FSM != nil && slices.Contains(a.Last.Methods, m) && (len(m.Args) == 0 || m.recorded)
}

// UseRecorded makes a search draw the arguments of Apply from args, if the format of its commands is unknown. Random
// bytes would only test its decoder. It must be called before the target has runners.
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

// SimilarCommand returns the kind of command in an argument of m, and a typed argument that can be varied. It returns
// nil if the format is unknown, or the kind has no known value.
func (r *Release) SimilarCommand(m *Method, arg []byte) (kind *Method, typed []byte) {
	form, typed := r.Commands[m.Name].Nearest(arg)
	i := slices.IndexFunc(m.kinds, func(kind *Method) bool { return kind.form == form })
	if i < 0 || len(typed) == len(m.kinds[i].Header) {
		return nil, nil
	}
	return m.kinds[i], typed
}
