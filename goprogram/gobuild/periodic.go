package gobuild

import (
	"go/token"
	"go/types"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// everyDirective is a //lockstep:every, which asks the cluster to call an update periodically.
type everyDirective struct {
	// pos is the position of the comment.
	pos token.Pos
	// fn is the method below the comment.
	fn types.Object
	// period is the time between two calls. It is at least metadata.MinPeriod.
	period time.Duration
}

// readEvery reads the words after a //lockstep:every, which documents the given objects.
func (r *directiveReader) readEvery(d *directives, pos token.Pos, objects []types.Object, words []string) {
	period, err := time.ParseDuration(strings.Join(words, " "))
	switch {
	case len(objects) != 1 || !isMethod(objects[0]):
		r.refuse(pos, "//lockstep:every must stand directly above a method")
	case err != nil || period < metadata.MinPeriod:
		r.refuse(pos, "want //lockstep:every PERIOD, with a duration of at least %v, such as 10s or 1h30m",
			metadata.MinPeriod)
	case slices.ContainsFunc(d.every, func(e everyDirective) bool { return e.fn == objects[0] }):
		r.refuse(pos, "%s has a second //lockstep:every", objects[0].Name())
	case r.isFSM || r.ForHost:
		r.refuse(pos, "//lockstep:every does not work with a raft.FSM, which gets all its entries from your server")
	default:
		d.every = append(d.every, everyDirective{pos: pos, fn: objects[0], period: period})
	}
}

// findPeriods checks that each //lockstep:every stands above an update without arguments, and sets p.periods. It must
// run after describe has removed the methods that no message can call.
func (f *programFinder) findPeriods(p *program) {
	p.periods = metadata.Periods{}
	for _, e := range p.every {
		name := e.fn.Name()
		i := slices.IndexFunc(p.methods, func(m method) bool { return m.fn.Origin() == e.fn })
		switch {
		case i < 0 && e.fn.Pkg() != f.Root.Types: // that package may be a program of its own
			f.warn(e.pos, "//lockstep:every has no effect here: %s is no update of %s", name, f.TypeName(p.state))
		case i < 0:
			f.refuse(e.pos, "//lockstep:every needs an exported method of %s that is not ignored or left out, "+
				"unlike %s", f.TypeName(p.state), name)
		case p.methods[i].kind != update:
			f.refuse(e.pos, "//lockstep:every needs an update, and %s is a %s", name,
				strings.ToLower(string(p.methods[i].kind)))
		case len(gotypes.Params(p.methods[i].fn)) > 0:
			f.refuse(e.pos, "//lockstep:every passes no arguments, so %s may take only a context.Context", name)
		default:
			p.periods[p.methods[i].name] = e.period
		}
	}
}
