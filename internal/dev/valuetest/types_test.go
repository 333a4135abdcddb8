package valuetest

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

var (
	ordinaryLeaves = []string{"bool", "int8", "int64", "uint64", "float32", "float64", "string", "string", "string",
		"sample.Name", "time.Time", "time.Duration", "big.Int", "big.Rat", "netip.Addr", "sample.Cents", "sample.Code",
		"sample.Tag", "sample.Level", "sample.Set", "sample.Stamp", "sample.Box[string]",
		"sample.Box[time.Time]"}
	ordinaryKeys = []string{"string", "string", "int64", "uint8", "sample.Name", "sample.Code", "sample.Tag",
		"netip.Addr", "time.Time"}

	// The values of these can change, or cannot be sent.
	riskyLeaves = []string{"any", "sample.Dollars", "sample.Secret", "big.Float", "sample.Box[sample.Cents]",
		"sample.Box[any]", "sample.Box[map[string]big.Int]", "map[sample.Level]bool",
		"struct{ sample.Box[struct{ N int }] }", "sample.Account", "sample.Appended", "sample.Labeled"}
	riskyEmbedded = []string{"time.Time", "big.Int", "*big.Int", "sample.Cents", "sample.Set", "sample.Secret",
		"sample.Name", "netip.Addr"}
)

// typeMaker generates the source of types.
type typeMaker struct {
	*rand.Rand
	// isRisky allows the constructs for which a call may fail. Each is rare, so that one failure seldom hides
	// another loss.
	isRisky      bool
	declarations strings.Builder
	names        int
}

func (m *typeMaker) pick(choices ...string) string { return choices[m.IntN(len(choices))] }

func (m *typeMaker) risks() bool { return m.isRisky && m.IntN(7) == 0 }

func (m *typeMaker) newName(prefix string) string {
	m.names++
	return fmt.Sprint(prefix, m.names)
}

// newType returns a type expression that nests at most depth levels.
func (m *typeMaker) newType(depth int) string {
	if m.risks() {
		return m.pick(riskyLeaves...)
	}
	if depth == 0 {
		return m.pick(ordinaryLeaves...)
	}

	switch m.IntN(10) {
	case 0:
		return m.pick(m.pick(ordinaryLeaves...), "[]byte")
	case 1:
		inner := m.newType(depth - 1)
		isNilable := strings.HasPrefix(inner, "*") || strings.HasPrefix(inner, "[]") || strings.HasPrefix(inner, "map[")
		if isNilable && !m.isRisky {
			return inner
		}
		return "*" + inner
	case 2, 3:
		return m.pick("[]", "[]", "[2]") + m.newType(depth-1)
	case 4, 5, 6:
		return "map[" + m.pick(ordinaryKeys...) + "]" + m.newType(depth-1)
	}
	return m.newStruct("S", depth)
}

// newStruct declares a struct, and returns its name. Its first field is always sent, so a pointer to it stays one.
func (m *typeMaker) newStruct(prefix string, depth int) string {
	name := m.newName(prefix)
	fields := []string{m.newName("F") + " " + m.newType(depth-1)}
	for range m.IntN(3) {
		fields = append(fields, m.newField(depth))
	}

	switch {
	case m.risks():
		fields = append(fields, m.pick(riskyEmbedded...))
	case m.risks():
		fields = append(fields, "ID int", m.pick("", "*")+m.newStructWithID())
	case m.risks():
		fields = append(fields, m.newStructWithID(), m.newStructWithID())
	case m.risks():
		fields = append(fields, "ID int", m.newName("F")+" "+m.newStructWithID()+" `json:\",embed\"`")
	case m.IntN(8) == 0:
		fields = append(fields, m.newName("Next")+" *"+name)
	}
	fmt.Fprintf(&m.declarations, "type %s struct { %s }\n", name, strings.Join(fields, "; "))
	return name
}

func (m *typeMaker) newStructWithID() string {
	name := m.newName("S")
	fmt.Fprintf(&m.declarations, "type %s struct { %s }\n", name, m.pick("ID int", "Key string `json:\"ID\"`"))
	return name
}

func (m *typeMaker) newField(depth int) string {
	name := m.newName("F")
	if m.risks() {
		return name + m.pick(" sample.Code `json:\",string\"`", " sample.Level `json:\",string\"`",
			" string `json:\"a\\\\b,omitempty\"`")
	}

	switch m.IntN(8) {
	case 0:
		if depth > 1 {
			return m.pick("", "*") + m.newStruct("S", depth-1)
		}
	case 1:
		if depth > 1 {
			return m.newStruct("s", depth-1)
		}
	case 2:
		return name + " " + m.pick("int64", "*uint64", "string", "float64") + " `json:\",string\"`"
	case 3:
		return m.pick(name+" string `json:\"-\"`", strings.ToLower(name)+" string")
	}
	tag := m.pick("", "", strings.ToLower(name), ",omitempty", name+"-é,omitempty", ",omitzero")
	return fmt.Sprintf("%s %s `json:%q`", name, m.newType(depth-1), tag)
}
