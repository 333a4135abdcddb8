//go:build cgo

package canister

import (
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/memstore"
)

// CopyTo returns a canister with c's module and configuration that has the state s, whose pages are in another store.
// It may run concurrently with c's other methods, except Close.
//
// The copy is meant to take c's place under load. So it has an instance for queries if c has one, and its trackers have
// made their first scan.
func (c *Canister) CopyTo(store *memstore.Store, s State) (*Canister, error) {
	config := c.config
	config.Store = store
	in, err := newInstance(instanceConfig{Config: config, module: c.module, state: &s})
	if err != nil {
		return nil, fmt.Errorf("copy canister: %w", err)
	}
	copied := newCanister(config, in, s)

	if err = in.begin(s); err == nil {
		err = in.rollback(s)
	}
	if err == nil && c.queries.hasInstance() {
		_, err = copied.onState(0, s, func(*instance) (Outcome, error) { return Outcome{}, nil })
	}
	if err != nil {
		return nil, fmt.Errorf("copy canister: %w", errors.Join(err, copied.Close()))
	}
	return copied, nil
}
