package state

import (
	"math"
	"strings"
)

// annex has the facts about a saved state that a reader may do without. Modules that read only version 2 must still
// load such a state, or an upgrade could not be undone. So it travels as the last name of ties.byFields, where it
// matches no type.
type annex struct {
	// present is false for a state that an earlier release has saved.
	present bool
	// digests has the result of closureDigest for each preset, or 0.
	digests []uint64
	// apart is the result of saveApart.
	apart    []byte
	counters []savedCounter
	// structs has the full name of each shape that is a named struct, as reflect prints it, and "" for the others.
	structs []string
	// durations has the user's named integer types that are defined as a time.Duration, and integers the others.
	durations, integers []string

	// scoped is false for a state of release 0.6.0 or earlier, whose directives applied to all packages alike. Such a
	// state lacks the following fields.
	scoped bool
	// versionSource is as in Config, and migrations has the From of each of its Migrations.
	versionSource string
	migrations    []int
	// lossyHooks has the hooks that the state's losses name.
	lossyHooks []member

	meaning savedMeaning

	// renamed is as in Config, and argumentNames is ArgumentNames.Renamed. The annex ends before them if they and the
	// following fields are empty.
	renamed, argumentNames []string

	// omissions has the fields that hooks lose, and filled those in which they have saved data. sorted has the verdicts
	// of the old version's Sorters. The annex ends before them if they and the following field are empty.
	omissions []omission
	filled    []filledFields
	sorted    []sorterVerdict

	// migrationIDs has the old version's migrations. The annex ends before it if it is empty.
	migrationIDs []migrationID
}

// savedCounter is the value of a package variable for which isCounter holds.
type savedCounter struct {
	name  string
	value uint64
}

// annexMark begins the annex. No name of a type has it.
const annexMark = "\x00"

func (a *annex) String() string {
	b := appendList([]byte(annexMark), a.digests, appendHash)
	b = append(appendNumber(b, len(a.apart)), a.apart...)
	b = appendList(b, a.counters, func(b []byte, c savedCounter) []byte {
		return appendHash(appendText(b, c.name), c.value)
	})
	for _, names := range [][]string{a.structs, a.durations, a.integers} {
		b = appendList(b, names, appendText)
	}
	if !a.scoped {
		return string(b)
	}

	b = appendList(appendText(b, a.versionSource), a.migrations, appendNumber)
	b = a.meaning.append(appendList(b, a.lossyHooks, appendMember))

	hasTests := len(a.omissions)+len(a.filled)+len(a.sorted)+len(a.migrationIDs) > 0
	if hasTests || len(a.renamed)+len(a.argumentNames) > 0 {
		b = appendList(appendList(b, a.renamed, appendText), a.argumentNames, appendText)
	}
	if hasTests {
		b = appendList(b, a.omissions, func(b []byte, o omission) []byte {
			return appendMember(appendText(b, o.detail), o.field)
		})
		b = appendList(b, a.filled, func(b []byte, f filledFields) []byte {
			return appendList(appendNumber(b, f.shape), f.labels, appendText)
		})
		b = appendList(b, a.sorted, func(b []byte, v sorterVerdict) []byte {
			return appendNumber(appendText(appendText(b, v.label), v.hash), int(v.verdict))
		})
	}
	if len(a.migrationIDs) > 0 {
		b = appendList(b, a.migrationIDs, func(b []byte, id migrationID) []byte {
			return appendText(appendNumber(b, id.from), id.receiver)
		})
	}
	return string(b)
}

func appendMember(b []byte, m member) []byte { return appendText(appendText(b, m.pkg), m.label) }

func (r *reader) member() member { return member{pkg: r.string(), label: r.string()} }

// cutAnnex moves the annex, if there is one, from t.byFields to t.annex. It ignores what a later release has added.
func (t *ties) cutAnnex() {
	last := len(t.byFields) - 1
	if last < 0 || !strings.HasPrefix(t.byFields[last], annexMark) {
		return
	}

	r := &reader{data: []byte(t.byFields[last]), at: len(annexMark)}
	t.byFields = t.byFields[:last]
	t.annex.present = true
	t.annex.digests = readList(r, r.hash)
	if apart := r.text(); len(apart) > 0 {
		t.annex.apart = apart
	}
	t.annex.counters = readList(r, func() savedCounter { return savedCounter{name: r.string(), value: r.hash()} })
	t.annex.structs = readList(r, r.string)
	if r.at < len(r.data) {
		t.annex.durations = readList(r, r.string)
		t.annex.integers = readList(r, r.string)
	}
	if r.at < len(r.data) {
		t.annex.scoped = true
		t.annex.versionSource = r.string()
		t.annex.migrations = readList(r, func() int { return r.below(math.MaxInt) })
		t.annex.lossyHooks = readList(r, r.member)
	}
	if r.at < len(r.data) {
		t.annex.meaning = r.savedMeaning()
	}
	if r.at < len(r.data) {
		t.annex.renamed = readList(r, r.string)
		t.annex.argumentNames = readList(r, r.string)
	}
	if r.at < len(r.data) {
		t.annex.omissions = readList(r, func() omission { return omission{detail: r.string(), field: r.member()} })
		t.annex.filled = readList(r, func() filledFields {
			return filledFields{shape: r.below(math.MaxInt), labels: readList(r, r.string)}
		})
		t.annex.sorted = readList(r, func() sorterVerdict {
			return sorterVerdict{label: r.string(), hash: r.string(), verdict: orderVerdict(r.below(math.MaxInt))}
		})
	}
	if r.at < len(r.data) {
		t.annex.migrationIDs = readList(r, func() migrationID {
			return migrationID{from: r.below(math.MaxInt), receiver: r.string()}
		})
	}
	check(len(t.annex.digests) == len(t.presets))
}
