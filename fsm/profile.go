package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// profile is the part of a canister's state under Rules4 that only management changes. It is immutable and hashed
// once, since most rounds leave it alone.
type profile struct {
	_ struct{} `cbor:",toarray"`

	Settings keptSettings
	// History holds the newest changes, oldest first. Changes counts all.
	History []historyEntry
	Changes uint64
	// NextSnapshot is the number of the canister's next snapshot.
	NextSnapshot uint64

	hash pagetrie.Hash
}

// noProfile stands for the profile of a canister under older rules.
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

// canisterExtra is what Rules4 add to a canister's entry in the state table.
type canisterExtra struct {
	_ struct{} `cbor:",toarray"`

	Cycles    Cycles
	LowMemory hookStatus
	Profile   *profile
	Snapshots []storedSnapshot
}

// extra returns the fields of Rules4 for the state table, or nil.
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
		"settings":        strings.TrimSpace(s.numbersText()),
		"visibility":      s.visibilityText(),
		"history":         fmt.Sprintf("%d changes, digest %.12s", p.Changes, hashValue("lockstep/contents", p.History)),
		"low-memory hook": x.LowMemory.String(),
		"next snapshot":   fmt.Sprint(p.NextSnapshot),
	}
	for _, v := range s.Variables {
		out[fmt.Sprintf("variable %q", v.Name)] = strconv.Quote(v.Value)
	}
	for _, s := range x.Snapshots {
		out[fmt.Sprint("snapshot ", s.Head.Number)] = fmt.Sprintf("of version %d, digest %.12s", s.Head.Version, s.Root)
	}
	return out
}

// check rejects an entry that is unsafe to run.
func (x *canisterExtra) check() error {
	if x.Profile == nil || x.LowMemory > hookExecuted {
		return errors.New("its settings are missing or invalid")
	}
	return checkVariables(x.Profile.Settings.Variables)
}

// hashExtra extends the hash of a canister's head by the fields of Rules4.
func (c *canisterRecord) hashExtra(head pagetrie.Hash, pages pagetrie.Hasher) pagetrie.Hash {
	var small pagetrie.Hash
	binary.BigEndian.PutUint64(small[:], c.Cycles.Hi)
	binary.BigEndian.PutUint64(small[8:], c.Cycles.Lo)
	small[16] = byte(c.LowMemory)
	snapshots := hashItems("lockstep/snapshots/1", c.snapshots,
		func(s *canisterSnapshot) pagetrie.Hash { return s.root(pages) })
	return hashList("lockstep/canister-head/4", []pagetrie.Hash{head, small, c.profile.hash, snapshots})
}

// enterRules4 gives the canisters of a cluster that moves to Rules4 the balance and settings of new ones.
func (w *roundWork) enterRules4() {
	for _, c := range w.next.canisters {
		record := &w.turn(c.ID).record
		record.Cycles, record.profile = w.next.supply.mint(Cycles{Lo: InitialCycles}), newProfile(defaultSettings())
	}
}
