package command

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
)

const (
	// Metadata names the private metadata section that has a module's Methods as JSON, and Section is its full name.
	// The section is only advice for generators. A later release may ignore it.
	Metadata = program.GoMetadata + ":commands"
	Section  = program.PrivateSection + Metadata
)

// Methods has the methods that decode an argument, by their names in the module.
type Methods map[string]*Method

// Method describes the commands that a method takes.
type Method struct {
	Forms []*Form `json:"forms,omitempty"`
	// Unknown, unless it is "", says why the type of some or all commands could not be found.
	Unknown string `json:"unknown,omitempty"`
}

// Form is one kind of command.
type Form struct {
	// Name tells it from the method's other forms. It is "" for an only form.
	Name string `json:"name,omitempty"`
	// Other is set for the form whose kind is none that the program compares with. Most programs refuse it.
	Other bool `json:"other,omitempty"`
	// IsKnown is set if Method.Unknown certainly concerns only other forms. A module does not store it.
	IsKnown bool `json:"-"`
	// KeepsGuess is set if the program may store a payload whose type is only inferred from its uses.
	KeepsGuess bool `json:"guessed,omitempty"`
	// Params is a Struct of the method's parameters.
	Params *Shape `json:"params"`

	free, declared *signature
}

// Encode returns the contents of the Section.
func (all Methods) Encode() string {
	text, _ := json.Marshal(all) // it has no cycles
	return string(text)
}

// Of returns the methods of a module whose interface is d.
func Of(wasm []byte, d *candid.Description) Methods {
	return Load(gostate.CustomSections(wasm)[Section], d)
}

// Load reads the Section of a module whose interface is d. It leaves out the methods that do not fit d, which the user
// may have replaced.
func Load(section []byte, d *candid.Description) Methods {
	var all Methods
	if d == nil || json.Unmarshal(section, &all) != nil {
		return nil
	}

	for name, m := range all {
		declared := d.Methods[name]
		unfit := func(f *Form) bool { return f == nil || !f.bind(declared.Args) }
		if m == nil || declared == nil || slices.ContainsFunc(m.Forms, unfit) {
			delete(all, name)
		}
	}
	return all
}

// bind prepares the form for a method with the given parameters, and reports whether it fits them.
func (f *Form) bind(params []*candid.Type) bool {
	if !f.Params.isValid("") || f.Params.Kind != Struct || len(f.Params.Fields) != len(params) {
		return false
	}
	for i, p := range f.Params.Fields {
		if !p.Shape.bind(params[i]) {
			return false
		}
	}

	f.declared = declaredSignature(f.Params.toPlain().Fields, params)
	f.free = freeSignature(f.Params.free())
	return true
}

// Types returns the types of the form's typed argument.
func (f *Form) Types() []*candid.Type { return f.free.types }

// Samples returns valid texts for the parts of Types that the program parses. f may be nil.
func (f *Form) Samples() map[*candid.Type][]string {
	if f == nil {
		return nil
	}
	return f.free.samples
}

// Encode returns the message for the method, given a Candid message of Types. It returns nil for any other argument.
func (f *Form) Encode(typed []byte) []byte {
	values := f.free.decode(typed)
	if values == nil {
		return nil
	}
	return f.declared.encode(f.Params.toWire(values[0]).([]any))
}

// Decode returns the form and the typed argument for which Encode returns message, or nil. m may be nil.
func (m *Method) Decode(message []byte) (_ *Form, typed []byte) {
	return m.decode(message, ownEncoding)
}

// Recognize is like Decode, but also accepts MessagePack from the program's own encoder. Encode then returns a similar
// command, without the fields and flags that the form lacks. So the result serves to show, count or vary a message, but
// must not replace it in a replay.
func (m *Method) Recognize(message []byte) (_ *Form, typed []byte) {
	// The form for unknown kinds may match any envelope, since it leaves the body undecoded.
	if f, typed := m.Decode(message); f != nil && !f.Other {
		return f, typed
	}
	return m.decode(message, anyEncoding)
}

// Nearest is like Recognize, and also accepts JSON and protobuf from another encoder. What it cannot read is zero, so
// the result serves only to vary a message.
func (m *Method) Nearest(message []byte) (_ *Form, typed []byte) {
	if f, typed := m.Recognize(message); f != nil && !f.Other {
		return f, typed
	}
	return m.decode(message, nearest)
}

// IsNoCommand reports whether a message certainly has none of the known kinds of command.
func (m *Method) IsNoCommand(message []byte) bool {
	if f, _ := m.Nearest(message); f != nil && !f.Other {
		return false
	}

	// This package cannot read the gob of another encoder, which numbers its types differently.
	mayBe := func(f *Form) bool {
		wire := f.declared.decode(message)
		if wire == nil || f.Other {
			return false
		}
		_, ok := f.Params.fromWire(wire, anyGob)
		return ok
	}
	return !slices.ContainsFunc(m.Forms, mayBe)
}

func (m *Method) decode(message []byte, how match) (_ *Form, typed []byte) {
	if m == nil {
		return nil, nil
	}

	for _, f := range m.Forms {
		wire := f.declared.decode(message)
		if wire == nil {
			continue
		}
		value, ok := f.Params.fromWire(wire, how)
		if !ok {
			continue
		}

		// The form for unknown kinds has few fields, so it would hide most of another encoder's command.
		typed := f.free.encode([]any{value})
		encoded := f.Encode(typed)
		isSimilar := how != ownEncoding && encoded != nil && !f.Other
		if isSimilar || bytes.Equal(encoded, message) {
			return f, typed
		}
	}
	return nil, nil
}

// Text returns the arguments in a message with their commands decoded, such as (Put{Key: "a"}). It returns "" if the
// message has none of the method's forms. m may be nil.
func (m *Method) Text(message []byte) string { return m.textWith(message, calltext.Bytes) }

// textWith is like Text, and formats the bytes in a command with the given function.
func (m *Method) textWith(message []byte, bytesText func([]byte) string) string {
	f, typed := m.Recognize(message)
	if f == nil {
		return ""
	}
	texts := fieldTexts(f.Params.Fields, f.free.decode(typed)[0].([]any), bytesText)
	return "(" + strings.Join(texts, ", ") + ")"
}

// Damaged returns messages that a program should refuse, but that get past its first checks: the smallest command of
// the form, cut off or with a further byte.
func (f *Form) Damaged() (messages [][]byte) {
	smallest := f.Params.toWire(f.free.fields[0].Shape.smallest()).([]any)
	for i, p := range f.Params.Fields {
		data, isBytes := smallest[i].(string)
		if !isBytes || p.Shape.Kind != Encoded || data == "" {
			continue
		}

		cuts := []int{len(p.Shape.Prefix), len(data) / 2, len(data) - 1}
		for _, damaged := range []string{data[:cuts[0]], data[:cuts[1]], data[:cuts[2]], data + "\x01"} {
			if p.Shape.Carrier == String {
				damaged = strings.ToValidUTF8(damaged, "")
			}
			params := slices.Clone(smallest)
			params[i] = damaged
			if !slices.Contains(params, nil) {
				messages = append(messages, f.declared.encode(params))
			}
		}
	}
	return messages
}

// Advice returns two sentences on the method with the given name if not all its commands are known, or "". m may be nil.
func (m *Method) Advice(name string) string {
	if m == nil || m.Unknown == "" {
		return ""
	}
	return "The type of the commands of " + name + " was not found: " + m.Unknown + ". " +
		"Name it with //lockstep:command above the method, or give commands with --call."
}
