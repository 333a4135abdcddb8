package hints

import (
	"encoding/json"
	"math/bits"
	"regexp"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
)

// These private metadata sections have a module's Section, and all Constants in its source, as JSON.
const (
	Metadata          = program.GoMetadata + ":hints"
	ConstantsMetadata = program.GoMetadata + ":constants"
)

// Section is the stored form of the hints.
type Section struct {
	Places []Place `json:"places,omitempty"`
	// Params has the names of each method's parameters.
	Params map[string][]string `json:"params,omitempty"`
	// Patterns are the constant regular expressions in the source.
	Patterns []string `json:"patterns,omitempty"`
	Enums    Enums    `json:"enums,omitempty"`
}

// Enums has the names of the constants of integer types: by the import path and name of the type, and then by the value
// in decimal.
type Enums map[string]map[string]string

// SectionOf returns the Section in a module's custom sections. It is empty if that is missing or invalid.
func SectionOf(sections map[string][]byte) (s Section) {
	if json.Unmarshal(sections[program.PrivateSection+Metadata], &s) != nil {
		return Section{}
	}
	return s
}

// Listed returns those constants of a type that follow or precede another, as in an iota list. Any other is taken for a
// quantity: 100 cents stay 100 cents if MaxPrice becomes 200.
func (e Enums) Listed(key string) map[uint64]string {
	names := e[key]
	has := func(n uint64) bool { return names[strconv.FormatUint(n, 10)] != "" }
	listed := map[uint64]string{}
	for text, name := range names {
		n, err := strconv.ParseUint(text, 10, 64)
		isFlag := bits.OnesCount64(n) == 1 && (has(n*2) || has(n/2))
		if err == nil && (isFlag || has(n+1) || has(n-1)) {
			listed[n] = name
		}
	}
	return listed
}

var settingName = regexp.MustCompile(`(^(default|max|min|initial|limit)|Default|Max|Min|Initial|Limit|Timeout|` +
	`Threshold|Quota|Capacity)(imum)?([^a-z]|$)`)

// IsSettingName reports whether the name of a constant has one of the usual words for a limit or a default.
func IsSettingName(name string) bool { return settingName.MatchString(name) }

var sentinelName = regexp.MustCompile(`^_?(n|[nN]um|[mM]ax|last|end)[A-Z_]|^_?(count|max|last|end)$|` +
	`^[a-z_].*(Count|Max|Last|End|Len|Limit|_end)$|[sS]entinel`)

// IsSentinelName reports whether the name of a list's last constant says that it counts or bounds the others. An exported
// PhaseEnd or OpMax is as likely a member.
func IsSentinelName(name string) bool { return sentinelName.MatchString(name) }

// Place is a position in the arguments or results of a method, with its hint.
type Place struct {
	Method string `json:"method"`
	Result bool   `json:"result,omitempty"`
	// Path is the number of an argument or result, followed by names or numbers of fields, and by Element.
	Path []string `json:"path"`
	Hint
}

// Element is the part of a path that leads into a pointer, a list or a map.
const Element = "*"

// Hint describes the values at one place.
type Hint struct {
	// Type is the name of the Go type, such as "uuid.UUID", or "" if that is predeclared or has no name.
	Type string `json:"type,omitempty"`
	// Enum is the key of the type in Section.Enums, or "".
	Enum string `json:"enum,omitempty"`
	// Length is that of an array.
	Length int `json:"length,omitempty"`
	// Declared are the constants of the type. Compared are those with which the code compares the field or parameter.
	Declared Constants `json:"declared,omitzero"`
	Compared Constants `json:"compared,omitzero"`
	// Closed is set if the type's unmarshaler probably refuses all values but Declared.
	Closed bool `json:"closed,omitempty"`
}

// Constants are values from the source.
type Constants struct {
	Integers []int64  `json:"integers,omitempty"`
	Strings  []string `json:"strings,omitempty"`
}

// ParseConstants reads the section ConstantsMetadata. An invalid one has no constants.
func ParseConstants(section []byte) (c Constants) {
	if json.Unmarshal(section, &c) != nil {
		return Constants{}
	}
	return c
}

// Encode returns the contents of the section Metadata.
func (s *Section) Encode() string {
	text, _ := json.Marshal(s) // integers and strings always marshal
	return string(text)
}

// Hints are the hints of one module. The zero value has none.
type Hints struct {
	// Source has all constants in the user's packages.
	Source Constants
	// Samples has valid texts for each parser that the Apply of a native raft.FSM reaches. A module has none.
	Samples [][]string
	section Section
	byType  map[*candid.Type]*Hint
}

// Load reads the hints of a module whose interface is d. metadata returns a private metadata section, or nil. The
// modules of releases up to 0.5.0 have only Hints.Source.
func Load(metadata func(name string) []byte, d *candid.Description) Hints {
	h := Hints{Source: ParseConstants(metadata(ConstantsMetadata))}
	if d == nil || json.Unmarshal(metadata(Metadata), &h.section) != nil {
		return Hints{Source: h.Source}
	}

	h.byType = map[*candid.Type]*Hint{}
	for i := range h.section.Places {
		p := &h.section.Places[i]
		if t := p.typeIn(d); t != nil {
			h.byType[t] = &p.Hint
		}
	}
	return h
}

// InSections is like Load for a module's custom sections by name.
func InSections(sections map[string][]byte, d *candid.Description) Hints {
	return Load(func(name string) []byte { return sections[program.PrivateSection+name] }, d)
}

// typeIn returns the type at the place, or nil if d has no such place.
func (p *Place) typeIn(d *candid.Description) *candid.Type {
	m := d.Methods[p.Method]
	if m == nil || len(p.Path) == 0 {
		return nil
	}
	types := m.Args
	if p.Result {
		types = m.Results
	}
	n, err := strconv.Atoi(p.Path[0])
	if err != nil || n < 0 || n >= len(types) {
		return nil
	}

	t := types[n].Resolved()
	for _, name := range p.Path[1:] {
		next := t.Elem
		if i := slices.IndexFunc(t.Fields, func(f candid.Field) bool { return isNamed(f, name) }); i >= 0 {
			next = t.Fields[i].Type
		} else if name != Element || next == nil {
			return nil
		}
		t = next.Resolved()
	}
	return t
}

func isNamed(f candid.Field, name string) bool {
	return f.ID == candid.Hash(name) || strconv.FormatUint(uint64(f.ID), 10) == name
}

var noHint Hint

// Of returns the hint for a type in the interface that Load got. It is never nil, and must not be changed.
func (h *Hints) Of(t *candid.Type) *Hint {
	if h.byType[t.Resolved()] == nil {
		return &noHint
	}
	return h.byType[t.Resolved()]
}

// ConstantName returns the name of the constant of type t that has a value, which is in decimal, or "".
func (h *Hints) ConstantName(t *candid.Type, value string) string {
	return h.section.Enums[h.Of(t).Enum][value]
}

// Param returns the name of a method's parameter, or "".
func (h *Hints) Param(method string, i int) string {
	if i >= len(h.section.Params[method]) {
		return ""
	}
	return h.section.Params[method][i]
}

// Patterns returns the regular expressions in the source.
func (h *Hints) Patterns() []string { return h.section.Patterns }

// HasTypes reports whether the module has hints for its types.
func (h *Hints) HasTypes() bool { return h.byType != nil }
