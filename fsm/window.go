package fsm

import "errors"

// windowPages limits the memory cost of retaining the states of recent rounds, to 16 MiB. It is the maximum number of
// pages that later rounds have overwritten but that cannot be freed yet.
const windowPages = 4096

// windowModuleBytes limits the modules that only the retained states use, beyond the newest of them. With its machine
// code, a module takes several times its size.
const windowModuleBytes = 4 << 20

// window retains the states of recent rounds, so that replicas a few rounds apart can be compared (StateView). It
// releases the oldest states when there are too many states, pages or modules.
type window struct {
	kept []*published // oldest first; the window holds a reference to each
}

// add adds a newly published state. m.mu must be held.
func (w *window) add(m *Machine, p *published) error {
	var err error
	if len(w.kept) > 0 && w.kept[0].world != p.world {
		err = w.shrink(m, 0)
	}
	p.users++
	w.kept = append(w.kept, p)
	err = errors.Join(err, w.shrink(m, max(m.cfg.StatesKept, 0)+1))
	for len(w.kept) > 1 && (p.world.pages.Stats().Waiting > windowPages || p.world.keepsOldModules()) {
		err = errors.Join(err, w.shrink(m, len(w.kept)-1))
	}
	return err
}

// shrink releases all but the newest n states. m.mu must be held.
func (w *window) shrink(m *Machine, n int) error {
	var errs []error
	for len(w.kept) > n {
		oldest := w.kept[0]
		w.kept[0] = nil
		w.kept = w.kept[1:]
		errs = append(errs, m.releaseLocked(oldest))
	}
	return errors.Join(errs...)
}

// find returns the state after a round, nil if it is not kept. m.mu is held.
func (w *window) find(round RoundNumber) *published {
	for _, p := range w.kept {
		if p.state.Round == round {
			return p
		}
	}
	return nil
}

// keepsOldModules reports whether the retired instances exceed windowModuleBytes. Machine.mu must be held.
func (w *sharedWorld) keepsOldModules() bool {
	bytes := 0
	for i, r := range w.retired {
		if r.live != nil && i < len(w.retired)-1 {
			bytes += len(r.live.Module().Program.Binary)
		}
	}
	return bytes > windowModuleBytes
}
