package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// profile holds the settings, history and snapshot counter that a canister has from Rules4 on. Only management
// operations change them, so they are kept apart from the rest of the record, immutable and with a cached hash.
type profile struct {
	_ struct{} `cbor:",toarray"`

	Settings keptSettings
	// History holds the most recent history entries, oldest first. Changes counts all entries ever added.
	History []historyEntry
	Changes uint64
	// NextSnapshot is the number of the canister's next snapshot.
	NextSnapshot uint64

	hash pagetrie.Hash
}

// noProfile supplies the zero settings of canisters before Rules4, whose profile is nil.
var noProfile profile

// settings returns the canister's settings, which must not be changed. They are zero before Rules4.
func (c *canisterRecord) settings() *keptSettings {
	if c.profile == nil {
		return &noProfile.Settings
	}
	return &c.profile.Settings
}

// newProfile returns the profile of a canister without a history.
func newProfile(s keptSettings) *profile { return (&profile{Settings: s}).sealed() }

func (p *profile) sealed() *profile {
	p.hash = hashValue("lockstep/profile/1", p)
	return p
}

// changeProfile replaces the profile by a changed copy. change must replace slices instead of writing to them.
func (c *canisterRecord) changeProfile(change func(*profile)) {
	if c.profile != nil {
		p := *c.profile
		p.History = slices.Clip(p.History)
		change(&p)
		c.profile = p.sealed()
	}
}

// canisterExtra holds the fields that Rules4 adds to a canister's entry in a checkpoint's state table.
type canisterExtra struct {
	_ struct{} `cbor:",toarray"`

	Cycles    Cycles
	LowMemory hookStatus
	Profile   *profile
	Snapshots []storedSnapshot
}

// extra returns the canister's Rules4 fields for a checkpoint's state table, or nil under an older rule set.
func (c *canisterRecord) extra(pages pagetrie.Hasher) *canisterExtra {
	if c.profile == nil {
		return nil
	}
	return &canisterExtra{Cycles: c.Cycles, LowMemory: c.LowMemory, Profile: c.profile,
		Snapshots: c.storedSnapshots(pages)}
}

// describe returns the fields as strings, keyed by name.
func (x *canisterExtra) describe() map[string]string {
	p, s := x.Profile, &x.Profile.Settings
	out := map[string]string{
		"settings":        frozen.TrimSpace(s.numbersText()),
		"visibility":      s.visibilityText(),
		"history":         fmt.Sprintf("%d changes, digest %.12s", p.Changes, hashValue("lockstep/contents", p.History)),
		"low-memory hook": x.LowMemory.String(),
		"next snapshot":   fmt.Sprint(p.NextSnapshot),
	}
	for _, v := range s.Variables {
		out[frozen.Sprintf("variable %q", v.Name)] = frozen.Quote(v.Value)
	}
	for _, s := range x.Snapshots {
		out[fmt.Sprint("snapshot ", s.Head.Number)] = fmt.Sprintf("of version %d, digest %.12s", s.Head.Version, s.Root)
	}
	return out
}

// check validates the fields after they were read from a checkpoint.
func (x *canisterExtra) check() error {
	if x.Profile == nil || x.LowMemory > hookExecuted {
		return errors.New("its settings are missing or invalid")
	}
	return checkVariables(x.Profile.Settings.Variables)
}

// hashExtra combines head, the hash of a canister's canisterHead, with the fields added in Rules4: cycles, the status
// of the low-memory hook, the profile and the snapshots.
func (c *canisterRecord) hashExtra(head pagetrie.Hash, pages pagetrie.Hasher) pagetrie.Hash {
	var small pagetrie.Hash
	binary.BigEndian.PutUint64(small[:], c.Cycles.Hi)
	binary.BigEndian.PutUint64(small[8:], c.Cycles.Lo)
	small[16] = byte(c.LowMemory)
	snapshots := hashItems("lockstep/snapshots/1", c.snapshots,
		func(s *canisterSnapshot) pagetrie.Hash { return s.root(pages) })
	return hashList("lockstep/canister-head/4", []pagetrie.Hash{head, small, c.profile.hash, snapshots})
}

// enterRules4 gives every existing canister the initial cycle balance and the default settings. It is called when the
// cluster moves to Rules4.
func (w *roundWork) enterRules4() {
	for _, c := range w.next.canisters {
		record := &w.turn(c.ID).record
		record.Cycles, record.profile = w.next.supply.mint(Cycles{Lo: InitialCycles}), newProfile(defaultSettings())
	}
}
