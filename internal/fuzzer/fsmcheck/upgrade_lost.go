package fsmcheck

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/fsmcheck/image"
)

// If commands and snapshots share a struct, a changed tag loses a field from both the old log and the old snapshot. The
// two machines of the new version then agree. So each value of the old state is also looked for in the new one.

// vocabulary is a set of texts. It ignores case, and a migration may split or join them.
type vocabulary struct {
	words map[string]bool
	all   string
}

func vocabularyOf(texts ...string) vocabulary {
	v := vocabulary{words: map[string]bool{}, all: strings.ToLower(strings.Join(texts, "\n"))}
	for _, word := range wordsOf(v.all) {
		v.words[word] = true
	}
	return v
}

func wordsOf(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
}

// contains reports whether a word is in one of the texts, if only as a part of another.
func (v vocabulary) contains(word string) bool { return v.words[word] || strings.Contains(v.all, word) }

// logVocabulary returns that of the old log's commands.
func (x *exchange) logVocabulary() vocabulary {
	var texts []string
	for _, e := range x.oldLog().entries {
		if !e.membership {
			texts = append(texts, string(e.data))
		}
	}
	return vocabularyOf(texts...)
}

// findLostValues adds the values of the old state that the new version lacks, and that do not return in a round trip.
func (x *exchange) findLostValues(s *states) {
	if s.own.state == nil {
		return
	}

	returns := map[string]bool{}
	image.EachValue(s.own.state, s.roundTrip.state, func(d image.Difference) { returns[d.Path] = isKept(d) })
	texts := slices.Concat(textsOf(s.fromOld.raw), textsOf(s.fromOld.state), textsOf(s.roundTrip.state))
	if x.new.hasUnreadState() {
		texts = append(texts, string(s.fromOld.saved))
	}
	kept, sent := vocabularyOf(texts...), x.logVocabulary()

	// Restore may make up values of its own, which learnNoise finds.
	x.observe(x.old.name, "own", s.own.state, s.own.state)
	image.EachValue(s.own.state, s.fromOld.state, func(d image.Difference) {
		isData := !d.Before.Zero && !x.constants[d.Before.Text] && !x.old.own.has(d) && isPlainText(d.Before.Text)
		if !isData || isKept(d) || returns[d.Path] {
			return
		}
		if r := ruleOfLoss(d, kept, sent); r != nil && !x.isNoise(x.old.name, d) {
			x.add(x.differenceOf(r, d))
		}
	})
}

func isKept(d image.Difference) bool { return d.After != nil && d.After.Text == d.Before.Text }

// ruleOfLoss judges a value that is not at its old place. It returns nil if the value seems to have moved.
func ruleOfLoss(d image.Difference, kept, sent vocabulary) *upgradeRule {
	// A short word is part of many others, which does not excuse a field that is still there and empty.
	isEmptied := d.After != nil && d.After.Zero && (d.After.Form == d.Before.Form || d.After.Text == "nil")
	words := wordsOf(d.Before.Text)
	missing := slices.DeleteFunc(slices.Clone(words), func(word string) bool {
		return kept.words[word] || !isEmptied && kept.contains(word)
	})

	// A word that no command has may be the old version's prefix of a key.
	isGone := len(missing) > 0 && (len(missing) == len(words) || slices.ContainsFunc(missing, sent.contains))
	isRetyped := d.After != nil && d.After.Form != d.Before.Form && !isEmptied
	switch {
	case isGone && d.Before.Form == image.Quoted && !isRetyped:
		return dataIsLost
	case isGone, isEmptied:
		return valueIsLost
	}
	return nil
}

// compareUnread compares the next snapshots of the new version's machines, if it has state that no image holds.
func (x *exchange) compareUnread(s *states) {
	a, b := s.fromOld.saved, s.fromNew.saved
	if !x.new.hasUnreadState() || s.hasDiverged || a == nil || b == nil || histogramOf(a) == histogramOf(b) {
		return
	}

	d := image.Difference{Path: bytesArea, Kind: bytesArea,
		Before: image.NewLeaf(image.Quoted, string(a), false), After: image.NewLeaf(image.Quoted, string(b), false)}

	// Compressed bytes have short words by chance.
	const shortest = 4
	isText := isPlainText(string(b))
	sent, old, kept := x.logVocabulary(), vocabularyOf(string(x.original.saved())), vocabularyOf(string(a))
	for _, word := range wordsOf(string(b)) {
		if (isText || len(word) >= shortest) && sent.words[word] && old.words[word] && !kept.contains(word) {
			m := x.differenceOf(stateDiffers, d)
			m.lines = append(m.lines, fmt.Sprintf("%q is in the old snapshot, and is lost", word))
			x.add(m)
			s.hasDiverged = true
			return
		}
	}

	x.ledger.caveat("snapshots differed after the upgrade, in state that cannot be read")
	x.add(x.differenceOf(encodingDiffers, d))
}
