package fsmcheck

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// restoredMachine is a machine that has restored a snapshot.
type restoredMachine struct {
	// raw is its image, and state the portable form of that. Both are nil if there was no snapshot, or Restore has failed.
	raw, state *image.Image
	// saved is the snapshot that it has then written, or nil.
	saved   []byte
	failure *session.Failure
}

type restoreKey struct {
	version *version
	saved   string
	entries int
}

// restore gives a version the snapshot after so many entries. The snapshot may be nil.
func (x *upgradeTrial) restore(v *version, saved []byte, entries int) *restoredMachine {
	if saved == nil {
		return &restoredMachine{}
	}

	key := restoreKey{v, string(saved), entries}
	if x.restored[key] == nil {
		run := x.runFrom(v, saved, entries, entries)
		x.restored[key] = &restoredMachine{raw: run.End, state: x.normalize(run.End), saved: run.Final,
			failure: run.failure}
	}
	return x.restored[key]
}

// mayHaveData reports whether a machine of this version may differ from a new one.
func (v *version) mayHaveData(r *restoredMachine) bool {
	return r.raw != nil &&
		(v.hasUnreadState() || len(slices.DeleteFunc(image.Distinct(v.emptyState.Image, r.raw), v.noise.has)) > 0)
}

// normalize returns an image without the differences that any two versions may have: the machine's folder, the fields
// that //lockstep:drop names, and the spelling of JSON. A database keeps its old rows as they were written.
func (p *versionPair) normalize(m *image.Image) *image.Image {
	if m == nil {
		return nil
	}

	oldFolder, newFolder := p.old.host.Folder, p.new.host.Folder
	return image.Rewrite(m, func(field string, value *image.Image) *image.Image {
		if p.isDropped(field) {
			return nil
		}
		if value.Form > image.Quoted || value.Unread {
			return value
		}

		if strings.Contains(value.Text, oldFolder) || strings.Contains(value.Text, newFolder) {
			value = image.NewLeaf(value.Form, p.withoutFolders(value.Text), false)
		}
		if value.Form == image.Quoted {
			return cmp.Or(image.OfJSON(value.Text), value)
		}
		return value
	})
}

func (p *versionPair) withoutFolders(text string) string {
	return p.old.withoutFolder(p.new.withoutFolder(text))
}

// isDropped reports whether //lockstep:drop names a field, which may be "".
func (p *versionPair) isDropped(field string) bool {
	for _, name := range p.new.program.Dropped {
		if field != "" && namesField(path.Base(name), field) {
			p.search.update(func() { p.search.droppedFields = ordered.Add(p.search.droppedFields, name) })
			return true
		}
	}
	return false
}

// namesField reports whether a name in a directive is that of a field. Either may lack its package.
func namesField(name, field string) bool {
	// A row in JSON does not show its type, and a tag may have changed the spelling.
	if member, isJSON := strings.CutPrefix(field, image.JSONOwner); isJSON {
		return strings.EqualFold(strings.ReplaceAll(member, "_", ""), path.Ext(name))
	}
	if variable, _, isVariable := protocol.CutVariable(field); isVariable {
		field = variable
	}
	return strings.HasSuffix("."+name, "."+field) || strings.HasSuffix(field, "."+name)
}

// compare returns the differences between two machines of a version. role tells the comparisons of an exchange apart.
func (x *upgradeTrial) compare(v *version, role string, a, b *restoredMachine) []image.Difference {
	if a.state == nil || b.state == nil {
		return nil
	}
	return slices.DeleteFunc(x.differences(v.name, role, a.state, b.state), v.noise.has)
}

// learnEmptyStateDiffs finds out how the snapshots of the versions differ without any entry, as by the number of their format.
// Raft takes no such snapshot, so a failure does not count.
func (p *versionPair) learnEmptyStateDiffs() {
	x := p.newTrial(script{}, settings{})
	oldSnapshot, newSnapshot := p.old.emptySnapshot().Final, p.new.emptySnapshot().Final
	for _, v := range p.both() {
		v.emptyStateDiffs = x.compare(v, "", x.restore(v, oldSnapshot, 0), x.restore(v, newSnapshot, 0))
	}
	migrated := x.restore(p.new, oldSnapshot, 0).saved
	own := x.restore(p.old, oldSnapshot, 0)
	p.old.emptyStateDiffs = append(p.old.emptyStateDiffs, x.compare(p.old, "", own, x.restore(p.old, migrated, 0))...)

	p.constantTexts = map[string]bool{}
	for _, text := range slices.Concat(textsOf(p.normalize(p.old.emptyState.Image)), textsOf(own.state)) {
		p.constantTexts[text] = true
	}
	p.clearAbandoned()
}

// differsWhenEmpty reports whether the same two values differ without any entry.
func (v *version) differsWhenEmpty(d image.Difference) bool {
	return slices.ContainsFunc(v.emptyStateDiffs, func(stamp image.Difference) bool {
		return stamp.Path == d.Path && isSameImage(stamp.Before, d.Before) && isSameImage(stamp.After, d.After)
	})
}

func isSameImage(a, b *image.Image) bool { return a == b || a != nil && b != nil && a.Sum == b.Sum }

// isReencoded guesses whether two rows hold one value in different bytes, which the verdict then mentions. A new field
// makes a row longer in most binary formats.
func (p *versionPair) isReencoded(d image.Difference) bool {
	hasOtherLength := isBinaryRow(d.Before) && isBinaryRow(d.After) && len(d.Before.Text) != len(d.After.Text)
	isJSON := func(m *image.Image) bool { return d.Stored && m != nil && m.Form == image.Record }
	hasOtherFormat := isJSON(d.Before) && isBinaryRow(d.After) || isBinaryRow(d.Before) && isJSON(d.After)
	if hasOtherLength || hasOtherFormat {
		p.ledger.caveat("some binary rows or replies were not compared, since the versions seem to encode them differently")
	}
	return hasOtherLength || hasOtherFormat
}

func isBinaryRow(m *image.Image) bool {
	const longestNumber = 8
	return m != nil && m.Form == image.Quoted && len(m.Text) > longestNumber && !isPlainText(m.Text)
}

func isPlainText(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool {
		return !unicode.IsGraphic(r) && !unicode.IsSpace(r)
	})
}

// isUnknownName reports whether a difference in the old version is a table, a column or a member of a JSON object that
// its own state lacks. The old version carries those along without reading them.
func isUnknownName(d image.Difference, ownTexts func() string) bool {
	switch {
	case d.Before != nil:
		return false
	case !strings.HasPrefix(d.Field, image.JSONOwner):
		return d.Stored && !strings.HasSuffix(d.Kind, "[*]")
	case strings.HasSuffix(d.Path, `"]`):
		return !strings.Contains(ownTexts(), d.Path[strings.LastIndex(d.Path, `["`)+1:len(d.Path)-1]+":")
	}

	// The image of JSON also lacks the members that are zero.
	member := strings.TrimPrefix(d.Field, image.JSONOwner+".")
	return !strings.HasSuffix(d.Path, "]") && !strings.Contains(ownTexts(), `"`+member+`":`)
}

// textsOf returns the values in an image that are not zero, and the names of their buckets. m may be nil.
func textsOf(m *image.Image) (texts []string) {
	if m != nil {
		image.EachValue(m, nil, func(d image.Difference) {
			if !d.Before.Zero {
				texts = append(texts, d.Before.Text)
			}
			texts = append(texts, tableName.FindAllString(d.Kind, -1)...)
		})
	}
	return texts
}
