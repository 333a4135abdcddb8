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

// An upgrade is judged by restoring snapshots of both versions, and comparing the images (copies) of the restored
// states. This file makes those images, and recognizes the differences that any two versions may have without a defect,
// such as the number of a format or another encoding of the same row.

// restoredMachine is the outcome of restoring a snapshot into a new machine.
type restoredMachine struct {
	// raw is the machine's image. It is nil if there was no snapshot, or Restore has failed.
	raw *image.Image
	// state is raw after normalize.
	state *image.Image
	// saved is the snapshot that the machine has then written, or nil.
	saved   []byte
	failure *session.Failure
}

type restoreKey struct {
	version *version
	saved   string
	entries int
}

// restore restores into a new machine of a version the snapshot saved, which holds so many entries. saved may be nil.
// The result is cached.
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

// normalize returns an image without the differences that any two versions may have: the path of the machine's folder,
// the fields that //lockstep:drop names, and the spelling of JSON. JSON matters because a database keeps its old rows
// as the old version wrote them.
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

// isDropped reports whether //lockstep:drop names a field. field may be "".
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
	// A value in JSON does not show its Go type, and a tag may have changed the spelling of the field's name.
	if member, isJSON := strings.CutPrefix(field, image.JSONOwner); isJSON {
		return strings.EqualFold(strings.ReplaceAll(member, "_", ""), path.Ext(name))
	}
	if variable, _, isVariable := protocol.CutVariable(field); isVariable {
		field = variable
	}
	return strings.HasSuffix("."+name, "."+field) || strings.HasSuffix(field, "."+name)
}

// compare returns the differences between two machines of one version, apart from places where that version is
// nondeterministic. role tells the comparisons of a trial apart.
func (x *upgradeTrial) compare(v *version, role string, a, b *restoredMachine) []image.Difference {
	if a.state == nil || b.state == nil {
		return nil
	}
	return slices.DeleteFunc(x.differences(v.name, role, a.state, b.state), v.noise.has)
}

// learnEmptyStateDiffs finds out how the snapshots of the two versions differ without any entry, as by the number of
// their format. It also sets constantTexts. Raft takes no such snapshot, so a failure does not count.
func (p *versionPair) learnEmptyStateDiffs() {
	x := p.newTrial(script{}, settings{})
	oldSnapshot, newSnapshot := p.old.emptySnapshot().Final, p.new.emptySnapshot().Final
	for _, v := range p.both() {
		v.emptyStateDiffs = x.compare(v, "", x.restore(v, oldSnapshot, 0), x.restore(v, newSnapshot, 0))
	}

	// A snapshot that has been through the new version and back may differ in further places.
	migrated := x.restore(p.new, oldSnapshot, 0).saved
	own := x.restore(p.old, oldSnapshot, 0)
	p.old.emptyStateDiffs = append(p.old.emptyStateDiffs, x.compare(p.old, "", own, x.restore(p.old, migrated, 0))...)

	p.constantTexts = map[string]bool{}
	for _, text := range slices.Concat(textsOf(p.normalize(p.old.emptyState.Image)), textsOf(own.state)) {
		p.constantTexts[text] = true
	}
	p.clearAbandoned()
}

// differsWhenEmpty reports whether the versions differ at the place of d without any entry too, with the same two
// values.
func (v *version) differsWhenEmpty(d image.Difference) bool {
	return slices.ContainsFunc(v.emptyStateDiffs, func(known image.Difference) bool {
		return known.Path == d.Path && isSameImage(known.Before, d.Before) && isSameImage(known.After, d.After)
	})
}

func isSameImage(a, b *image.Image) bool { return a == b || (a != nil && b != nil && a.Sum == b.Sum) }

// isReencoded guesses whether two database rows hold the same value in different bytes. If so, it adds a caveat. A new
// field makes a row longer in most binary formats, so rows of equal length are taken to differ in their values.
func (p *versionPair) isReencoded(d image.Difference) bool {
	hasOtherLength := isBinaryRow(d.Before) && isBinaryRow(d.After) && len(d.Before.Text) != len(d.After.Text)
	isJSON := func(m *image.Image) bool { return d.Stored && m != nil && m.Form == image.Record }
	hasOtherFormat := (isJSON(d.Before) && isBinaryRow(d.After)) || (isBinaryRow(d.Before) && isJSON(d.After))
	if hasOtherLength || hasOtherFormat {
		p.ledger.caveat(
			"some binary rows or replies were not compared, since the versions seem to encode them differently")
	}
	return hasOtherLength || hasOtherFormat
}

// isBinaryRow reports whether m is a string of bytes that is neither text, nor short enough to be an encoded number.
func isBinaryRow(m *image.Image) bool {
	const longestNumber = 8
	return m != nil && m.Form == image.Quoted && len(m.Text) > longestNumber && !isPlainText(m.Text)
}

func isPlainText(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool {
		return !unicode.IsGraphic(r) && !unicode.IsSpace(r)
	})
}

// isUnknownName reports whether a difference between two machines of the old version is a table, a column or a JSON
// member that the old version's own state lacks. The new version has added it, and the old version carries it along
// without reading it. ownTexts returns the texts of that own state.
func isUnknownName(d image.Difference, ownTexts func() string) bool {
	switch {
	case d.Before != nil:
		return false
	case !strings.HasPrefix(d.Field, image.JSONOwner):
		return d.Stored && !strings.HasSuffix(d.Kind, "[*]")
	case strings.HasSuffix(d.Path, `"]`):
		return !strings.Contains(ownTexts(), d.Path[strings.LastIndex(d.Path, `["`)+1:len(d.Path)-1]+":")
	}

	// The image of JSON also lacks members that are zero, so only the text shows whether the old version writes the
	// member.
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
