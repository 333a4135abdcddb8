package sequence

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Codec reads and writes the text of one application's sequences. It may be used concurrently.
type Codec struct {
	canisters []codecCanister
	users     []User
	// names holds the names that stand for principals in arguments.
	names []principalText
	// anyCanister, unless it is nil, stands for a canister of any name, which may have further methods.
	anyCanister *codecCanister
}

// Signatures describes a configured canister to a Codec.
type Signatures struct {
	Name string
	// Principal is the text of the canister's principal.
	Principal string
	// First is the canister's module in the initial state, and Last its module after an upgrade.
	First, Last *workload.Module
	// IsFSM is set if the modules were built from a raft.FSM.
	IsFSM bool
}

type codecCanister struct {
	name string
	// first has the methods in the initial state, and last those after an upgrade.
	first, last *methodSet
	isFSM       bool
}

// methodSet describes the methods of one version of a module.
type methodSet struct {
	// types has the argument types of each exported method, or nil if the interface does not declare them.
	types map[string][]*candid.Type
	// description is the module's Candid interface, or nil.
	description *candid.Description
}

type principalText struct{ name, text string }

// NewCodec returns the Codec of an application with the given canisters and simulated users.
func NewCodec(canisters []Signatures, users []User) *Codec {
	c := &Codec{users: users}
	for _, k := range canisters {
		c.canisters = append(c.canisters, codecCanister{
			name: k.Name, first: methodsOf(k.First), last: methodsOf(k.Last), isFSM: k.IsFSM,
		})
		c.names = append(c.names, principalText{k.Name, k.Principal})
	}

	// If a user and a canister have the same name, it stands for the canister.
	for _, u := range users {
		if c.canister(u.Name) == nil {
			c.names = append(c.names, principalText{u.Name, canister.PrincipalText(u.Principal)})
		}
	}
	return c
}

// NewFSMCodec returns a Codec that parses the sequences of any raft.FSM without its module. It knows only the types of
// the two updates that all such modules have.
func NewFSMCodec() *Codec {
	methods := &methodSet{types: map[string][]*candid.Type{
		metadata.ApplyExport: {{Kind: candid.Vec, Elem: &candid.Type{Kind: candid.Nat8}}},
		metadata.SkipExport:  {{Kind: candid.Nat64}},
	}}

	c := NewCodec(nil, NewUsers(nil))
	c.anyCanister = &codecCanister{first: methods, last: methods}
	return c
}

func methodsOf(m *workload.Module) *methodSet {
	set := &methodSet{types: map[string][]*candid.Type{}, description: m.Interface}
	for _, name := range slices.Concat(m.Updates, m.AllQueries(), m.Properties.Invariants, m.Properties.AtRest) {
		set.types[name] = nil
		if m.Interface != nil && m.Interface.Methods[name] != nil {
			// The list is empty, not nil, for a method that is declared without arguments.
			set.types[name] = append([]*candid.Type{}, m.Interface.Methods[name].Args...)
		}
	}
	return set
}

// canister returns the configured canister with the given name, or nil.
func (c *Codec) canister(name string) *codecCanister {
	for i := range c.canisters {
		if c.canisters[i].name == name {
			return &c.canisters[i]
		}
	}
	return c.anyCanister
}

// versions tracks which version of its module each canister runs, as the steps of a sequence are parsed or formatted.
type versions struct {
	codec *Codec
	// upgraded names the canisters that the steps so far have upgraded.
	upgraded []string
}

func (v *versions) note(s *Step) {
	if s.Action == Upgrade && !slices.Contains(v.upgraded, s.Canister) {
		v.upgraded = append(v.upgraded, s.Canister)
	}
}

// of returns the methods that the named canister has at this point of the sequence, or nil if it is not configured.
func (v *versions) of(name string) *methodSet {
	switch c := v.codec.canister(name); {
	case c == nil:
		return nil
	case slices.Contains(v.upgraded, name):
		return c.last
	default:
		return c.first
	}
}
