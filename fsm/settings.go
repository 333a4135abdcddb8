package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// Variable is an environment variable of a canister.
type Variable = systemapi.Variable

// keptSettings holds the canister settings that are stored from Rules4 on. The fields in the first group have no effect
// and are only reported back, since execution is free and no resources are reserved.
type keptSettings struct {
	_ struct{} `cbor:",toarray"`

	ComputeAllocation, MemoryAllocation, FreezingThreshold, LogMemoryLimit, ReservedCyclesLimit Cycles

	MinimumCallCycles, MemoryThreshold Cycles
	Logs, Snapshots, Status            visibility
	Variables                          []Variable // ascending by name
}

// defaultSettings returns the defaults of the Internet Computer.
func defaultSettings() keptSettings {
	return keptSettings{FreezingThreshold: Cycles{Lo: 2_592_000}, ReservedCyclesLimit: Cycles{Lo: 5_000_000_000_000}}
}

// numberSetting describes a setting of Candid type nat: its field name, where it is stored, and its maximum. Cycles
// serves as a 128-bit integer here.
type numberSetting struct {
	name  string
	value *Cycles
	most  Cycles
}

func (s *keptSettings) numbers() []numberSetting {
	word, all := Cycles{Lo: math.MaxUint64}, Cycles{Hi: math.MaxUint64, Lo: math.MaxUint64}
	return []numberSetting{
		{"compute_allocation", &s.ComputeAllocation, Cycles{Lo: 100}},
		{"memory_allocation", &s.MemoryAllocation, word},
		{"freezing_threshold", &s.FreezingThreshold, word},
		{"log_memory_limit", &s.LogMemoryLimit, word},
		{"reserved_cycles_limit", &s.ReservedCyclesLimit, all},
		{"minimum_incoming_canister_call_cycles", &s.MinimumCallCycles, all},
		{"wasm_memory_threshold", &s.MemoryThreshold, Cycles{Lo: 1 << 48}},
	}
}

// settingReader pairs the name of a field in a Candid settings record with the function that decodes and applies it.
type settingReader struct {
	name string
	read func(candid.Raw) error
}

// change applies an optional settings record. Absent and null fields keep their values.
func (s *keptSettings) change(r candid.Raw) error {
	r, given, err := r.Opt()
	if err != nil || !given {
		return err
	}
	readers := []settingReader{{"log_visibility", s.Logs.read}, {"snapshot_visibility", s.Snapshots.read},
		{"status_visibility", s.Status.read}, {"environment_variables", s.readVariables}}
	for _, n := range s.numbers() {
		readers = append(readers, settingReader{n.name, n.read})
	}
	for _, field := range readers {
		value, given, err := optField(r, field.name)
		if err != nil {
			return err
		}
		if !given {
			continue
		}
		if err := field.read(value); err != nil {
			return fmt.Errorf("%s: %w", field.name, err)
		}
	}
	return nil
}

func (s numberSetting) read(r candid.Raw) error {
	n, err := r.Nat()
	if err != nil {
		return err
	}
	value, fits := systemapi.CyclesOf(n)
	if !fits || s.most.Less(value) {
		return withCode(codeError, fmt.Errorf("must be at most %s", s.most))
	}
	*s.value = value
	return nil
}

func (s *keptSettings) readVariables(r candid.Raw) error {
	list, err := r.Vec(systemapi.MaxVariables)
	if err != nil {
		return err
	}
	var variables []Variable
	for _, item := range list {
		var v Variable
		if v.Name, err = textField(item, "name"); err == nil {
			v.Value, err = textField(item, "value")
		}
		if err != nil {
			return err
		}
		variables = append(variables, v)
	}
	s.Variables = sortedVariables(variables)
	return checkVariables(s.Variables)
}

func sortedVariables(list []Variable) []Variable {
	return slices.SortedStableFunc(slices.Values(list),
		func(a, b Variable) int { return strings.Compare(a.Name, b.Name) })
}

// checkVariables validates environment variables that are sorted by name: they must be within the limits, valid UTF-8,
// and have distinct names.
func checkVariables(list []Variable) error {
	if len(list) > systemapi.MaxVariables {
		return fmt.Errorf("%d environment variables, at most %d are allowed", len(list), systemapi.MaxVariables)
	}
	for i, v := range list {
		switch {
		case max(len(v.Name), len(v.Value)) > systemapi.MaxVariableBytes:
			return frozen.Errorf("environment variable %.40q: a name or value has at most %d bytes",
				v.Name, systemapi.MaxVariableBytes)
		case !utf8.ValidString(v.Name) || !utf8.ValidString(v.Value):
			return fmt.Errorf("environment variable %+q is not UTF-8", v.Name)
		case i > 0 && v.Name <= list[i-1].Name:
			return fmt.Errorf("environment variable %+q is given twice", v.Name)
		}
	}
	return nil
}

func (s *keptSettings) numbersText() (text string) {
	for _, n := range s.numbers() {
		text += fmt.Sprintf("%s = %s; ", n.name, n.value)
	}
	return text
}

func (s *keptSettings) visibilityText() string {
	return fmt.Sprintf("log_visibility = %s; snapshot_visibility = %s; status_visibility = %s;",
		s.Logs.text(), s.Snapshots.text(), s.Status.text())
}

// text returns the settings as fields of a Candid record.
func (s *keptSettings) text() string {
	variables := vecText(s.Variables, func(v Variable) string {
		name, value := candid.Quote([]byte(v.Name)), candid.Quote([]byte(v.Value))
		return fmt.Sprintf("record { name = %s; value = %s }", name, value)
	})
	return s.numbersText() + s.visibilityText() + " environment_variables = " + variables
}

// vecText returns a Candid vec.
func vecText[T any](items []T, text func(T) string) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = text(item)
	}
	return "vec { " + strings.Join(texts, "; ") + " }"
}

// visibility says who, besides the controllers, may read a canister's logs, snapshots or status. The zero value allows
// only the controllers.
type visibility struct {
	_ struct{} `cbor:",toarray"`

	Public bool
	// Listed reports whether Viewers were given; the list may be empty.
	Listed  bool
	Viewers [][]byte
}

// maxViewers is the maximum length of an allowed_viewers list, as on the Internet Computer.
const maxViewers = 10

func (v *visibility) read(r candid.Raw) error {
	id, value, err := r.Case()
	switch {
	case err != nil:
		return err
	case id == candid.Hash("controllers"), id == candid.Hash("public"):
		*v = visibility{Public: id == candid.Hash("public")}
		return nil
	case id == candid.Hash("allowed_viewers"):
		*v = visibility{Listed: true}
		v.Viewers, err = principals(value, maxViewers)
		return err
	}
	return errors.New("must be controllers, public or allowed_viewers")
}

func (v *visibility) text() string {
	switch {
	case v.Public:
		return "variant { public }"
	case v.Listed:
		return "variant { allowed_viewers = " + vecText(v.Viewers, principalText) + " }"
	}
	return "variant { controllers }"
}

// shows reports whether caller may read the data that v protects: v is public, or caller is a controller or one of v's
// viewers.
func (c *canisterRecord) shows(v *visibility, caller []byte) bool {
	return v.Public || c.controlledBy(caller) ||
		slices.ContainsFunc(v.Viewers, func(p []byte) bool { return bytes.Equal(p, caller) })
}

// MayReadLogs reports whether a canister exists, and its log_visibility admits the caller.
func (v *StateView) MayReadLogs(id CanisterID, caller []byte) bool {
	c := v.p.state.canister(id)
	return c != nil && c.shows(&c.settings().Logs, callerOf(caller))
}
