package playback

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// Script is a rehearsed corpus.
type Script []Sequence

// Sequence holds the steps of one file of a corpus.
type Sequence []Step

// Step is a call, with its outcome when the sequence ran alone. A step without a method only marks the end of a wait.
type Step struct {
	Canister, Method string
	Caller, Arg      []byte
	Query            bool
	At               time.Time
	Succeeded        bool
	// Reply is nil if the call failed, or if the reply has more than MaxReplyBytes.
	Reply []byte
	// Kind names the kind of command in Arg, if the method decodes one. Each kind is to succeed, like a method.
	Kind string `json:",omitempty"`
	// Fuel is what the call has used.
	Fuel uint64 `json:",omitempty"`
	// OfTest is set for all steps of a sequence that comes from a unit test.
	OfTest bool `json:",omitempty"`
	// Unlimited is set for all steps of a test that was saved before the limits on waits and slow calls.
	Unlimited bool `json:",omitempty"`

	// In a Player, Arg is the typed argument of form, if that is not nil.
	form *command.Form
	// inJSON describes the JSON within the argument, or is nil.
	inJSON *clientjson.Method
	// signature has the method's types, for which hints has the Go types. It is zero if those are unknown.
	signature candid.Method
	hints     *hints.Hints
}

// MaxReplyBytes bounds the replies from which later calls take values.
const MaxReplyBytes = 4096

func (s *Step) title() string { return strings.TrimSpace(s.Canister + "." + s.Method + " " + s.Kind) }

// decodeCommands replaces the commands in the steps by their typed arguments, in which a track finds the values.
// It also sets the fields that describe their methods.
func (s Script) decodeCommands(modules []workload.Module) {
	for _, m := range modules {
		methods := command.Of(m.Wasm, m.Interface)
		sections := gostate.CustomSections(m.Wasm)
		inJSON := clientjson.Load(sections[clientjson.Section])
		goTypes := hints.InSections(sections, m.Interface)

		for _, sequence := range s {
			for i := range sequence {
				step := &sequence[i]
				if step.Canister != m.Name {
					continue
				}

				step.inJSON = inJSON[step.Method]
				if goTypes.HasTypes() && m.Interface.Methods[step.Method] != nil {
					step.signature = *m.Interface.Methods[step.Method]
					step.hints = &goTypes
				}
				if form, typed := methods[step.Method].Decode(step.Arg); form != nil {
					step.form, step.Arg = form, typed
				}
			}
		}
	}
}

// message returns the bytes to send for arg, which is an adapted copy of s.Arg. issued has the IDs of earlier replies.
func (s *Step) message(arg []byte, issued map[typedID]bool) []byte {
	rehearsed := s.Arg
	if s.form != nil {
		rehearsed, arg = s.form.Encode(rehearsed), s.form.Encode(arg)
	}
	if bytes.Equal(arg, rehearsed) {
		return arg
	}

	arg = s.inJSON.Repair(arg) // a new name may have spoiled a json.RawMessage
	if bytes.Equal(s.inJSON.Unchecked(arg), s.inJSON.Unchecked(rehearsed)) {
		return arg
	}

	ids := s.idsIn(arg, s.signature.Args)
	safe := s.inJSON.RevertUnchecked(arg, rehearsed, func(p candid.Part) bool {
		return issued[ids[p.Start]] && p.Type.Kind != candid.Record // a record starts where its first field does
	})
	// A replied integer may be a sum above the limit for arguments, so JSON is better if its form is known.
	if bytes.Equal(safe, arg) && !s.inJSON.UnmarshalsInteger() {
		return arg
	}

	// An unmarshaler may refuse an adapted value, and runs only for JSON. Asking the module, as the generator does,
	// would compile it inside each simulation.
	translated := clientjson.NewSmallWriter(0).TranslateIDs(s.inJSON, arg)
	if translated.JSON != nil && !translated.Altered {
		return translated.JSON
	}
	return safe
}

// Limits on the sequences that one run gets, beyond those that make each update succeed.
const (
	maxRunSteps = 5000
	maxRunBytes = 4 << 20
)

// Encode returns the part of the script that the run of a seed plays, for NewPlayer.
func (s Script) Encode(seed uint64) ([]byte, error) {
	needed := map[int]bool{}
	for _, list := range s.recipes() {
		needed[list[0].sequence] = true
	}

	var chosen Script
	steps, bytes := 0, 0
	for _, i := range rand.New(rand.NewPCG(seed, 0x636f72707573)).Perm(len(s)) {
		if full := steps >= maxRunSteps || bytes >= maxRunBytes; full && !needed[i] {
			continue
		}
		chosen = append(chosen, s[i])
		steps += len(s[i])
		for _, step := range s[i] {
			bytes += len(step.Arg) + len(step.Reply)
		}
	}
	return json.Marshal(chosen)
}

// FailingKinds returns a text such as "kv.Apply with delete, compact" for each update that has kinds of commands which
// never succeed in s. A verdict counts only the method, whose other kinds would hide them.
func (s Script) FailingKinds(modules []workload.Module) (texts []string) {
	recipes := s.recipes()
	for _, m := range modules {
		methods := command.Of(m.Wasm, m.Interface)
		for _, name := range m.Updates {
			if methods[name] == nil {
				continue
			}

			var failing []string
			for _, form := range methods[name].Forms {
				step := Step{Canister: m.Name, Method: name, Kind: form.Name}
				if !form.Other && form.Name != "" && recipes[step.title()] == nil {
					failing = append(failing, form.Name)
				}
			}
			if failing != nil {
				texts = append(texts, m.Name+"."+cmp.Or(m.GoMethods[name], name)+" with "+strings.Join(failing, ", "))
			}
		}
	}
	return texts
}
