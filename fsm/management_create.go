package fsm

import (
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// creation describes a new canister.
type creation struct {
	// id is the canister's ID, or 0 for the next free one. name is its name, or "" to use the text form of its
	// principal.
	id   CanisterID
	name string
	canisterSettings
	// cycles is the canister's initial balance. If minted is set, the cycles are newly created; otherwise they were
	// attached to the creator's call.
	cycles Cycles
	minted bool
}

// newCreation returns the defaults for a canister that a caller creates.
func (w *roundWork) newCreation(caller []byte) creation {
	n := creation{controllers: [][]byte{caller}, limits: w.next.Limits.Canister}
	if w.next.Rules >= cyclesRules {
		n.kept, n.cycles, n.minted = defaultSettings(), Cycles{Lo: InitialCycles}, true
	}
	return n
}

func (q *request) createCanister() (Result, error) {
	n := q.newCreation(q.from.Caller)
	field, err := q.arg.Field("settings")
	if err == nil {
		err = n.changeUnder(q.next.Rules, field, q.next.Limits.Canister)
	}
	if err == nil {
		err = withCode(codeError, n.limits.Validate())
	}
	if err == nil && q.next.Rules >= cyclesRules {
		err = q.readEndowment(&n)
	}
	if err != nil {
		return q.bad(err), nil
	}
	id, r, err := q.create(&n, &command{kind: KindInstall, from: q.from, module: placeholder(q.next.Rules),
		senderVersion: q.senderVersion()})
	if r.Status == StatusRefused && q.rules >= managementCodeRules && q.next.full() {
		r = rejected(codeFatal, "%s", r.Text)
	}
	if err != nil || r.Status != StatusReplied {
		return r, err
	}
	if !n.minted {
		q.acceptCycles()
	}
	return q.reply("(record { canister_id = " + principalText(canister.Principal(uint64(id))) + " })"), nil
}

// readEndowment sets the initial cycles and ID of the new canister n from the request. If a canister calls
// create_canister, n gets the cycles attached to the call. provisional_create_canister_with_cycles reads the optional
// fields amount, whose cycles are minted, and specified_id. In all other cases n keeps its defaults.
func (q *request) readEndowment(n *creation) error {
	if q.method == "create_canister" {
		if q.from.Kind == fromCanister {
			n.cycles, n.minted = q.from.Cycles, false
		}
		return nil
	}
	amount, given, err := optField(q.arg, "amount")
	if err == nil && given {
		n.cycles, err = q.next.supply.mintable(amount)
	}
	if err != nil {
		return err
	}
	id, given, err := optField(q.arg, "specified_id")
	if err != nil || !given {
		return err
	}
	principal, err := id.Principal()
	if err == nil {
		n.id, err = q.next.unusedID(principal)
	}
	if err != nil {
		return fmt.Errorf("specified_id: %w", err)
	}
	return nil
}

// maxSpecifiedIDs is the maximum length of the list in specifiedIDs.
const maxSpecifiedIDs = 1 << 16

// specifiedIDs lists, in ascending order, the canister IDs that creators have chosen (specified_id) and that
// State.NextCanister has not reached yet. NextCanister skips them, even if their canisters were deleted.
type specifiedIDs struct {
	list []CanisterID
	sum  pagetrie.Hash
}

func (p *specifiedIDs) set(list []CanisterID) {
	if *p = (specifiedIDs{}); len(list) > 0 {
		*p = specifiedIDs{list, hashValue("lockstep/specified-ids/1", list)}
	}
}

func (p *specifiedIDs) hash() pagetrie.Hash { return p.sum }
func (p *specifiedIDs) stored() any         { return p.list }
func (p *specifiedIDs) summary() string     { return fmt.Sprintf("%d ids", len(p.list)) }

func (p *specifiedIDs) load(encoded []byte) error {
	var list []CanisterID
	if err := decMode.Unmarshal(encoded, &list); err != nil {
		return err
	}
	if !slices.IsSorted(list) {
		return errors.New("they are not in order")
	}
	p.set(list)
	return nil
}

// full reports whether the cluster has as many canisters as its limits allow.
func (s *State) full() bool { return uint64(len(s.canisters)) >= s.Limits.Canisters }

// used reports whether a canister has or had the ID.
func (s *State) used(id CanisterID) bool {
	_, found := slices.BinarySearch(s.specified.list, id)
	return found || id < s.NextCanister
}

// unusedID returns the canister ID for a principal that a creator has specified. It returns an error if the principal
// is not a canister's, if its ID has ever been used, or if too many IDs have been specified.
func (s *State) unusedID(principal []byte) (CanisterID, error) {
	number, _ := canister.CanisterOf(principal)
	switch id, text := CanisterID(number), canister.PrincipalText(principal); {
	case id == 0:
		return 0, fmt.Errorf("%s is not a principal that a canister can have here", text)
	case s.canister(id) != nil:
		return 0, withCode(codeTransient, fmt.Errorf("canister %s exists already", text))
	case s.used(id):
		return 0, fmt.Errorf("canister %s was deleted, and an id is never used twice", text)
	case len(s.specified.list) >= maxSpecifiedIDs:
		return 0, fmt.Errorf("%d ids have been specified, as many as a cluster allows", maxSpecifiedIDs)
	default:
		return id, nil
	}
}

// use marks an unused canister ID as used.
func (s *State) use(id CanisterID) {
	list := s.specified.list
	if id != s.NextCanister {
		at, _ := slices.BinarySearch(list, id)
		s.specified.set(slices.Insert(slices.Clone(list), at, id))
		return
	}
	for s.NextCanister++; len(list) > 0 && list[0] == s.NextCanister; s.NextCanister++ {
		list = list[1:]
	}
	if len(list) < len(s.specified.list) {
		s.specified.set(list)
	}
}
