package fsmcheck

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// This file looks for data that an upgrade loses without any disagreement between nodes. If commands and snapshots
// share a struct, a changed tag loses a field from both the old log and the old snapshot. Two machines of the new
// version then agree, whichever of the two they began with. So each value of the old state is also looked for in the
// new state. A migration may have moved, split or joined the value, so the search is by words.

// vocabulary is the set of words in some texts. It ignores case.
type vocabulary struct {
	words map[string]bool
	// all is the texts joined, for finding parts of words.
	all string
}

func vocabularyOf(texts ...string) vocabulary {
	v := vocabulary{words: map[string]bool{}, all: strings.ToLower(strings.Join(texts, "\n"))}
	for _, word := range wordsOf(v.all) {
		v.words[word] = true
	}
	return v
}

func wordsOf(text string) []string {
	isSeparator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	return strings.FieldsFunc(strings.ToLower(text), isSeparator)
}

// contains reports whether a word is in one of the texts, if only as a part of another.
func (v vocabulary) contains(word string) bool { return v.words[word] || strings.Contains(v.all, word) }

// logVocabulary returns the vocabulary of the old log's commands.
func (x *upgradeTrial) logVocabulary() vocabulary {
	var texts []string
	for _, e := range x.oldLog().Entries {
		if !e.IsConfiguration() {
			texts = append(texts, string(e.Data))
		}
	}
	return vocabularyOf(texts...)
}

// findLostValues adds a mismatch for each value of the old state that the new version lacks, and that does not come
// back when the old version restores the new version's next snapshot.
func (x *upgradeTrial) findLostValues(s *upgradeStates) {
	if s.oldFromOld.state == nil {
		return
	}

	// kept has the words that have survived the upgrade, and sent the words that the commands have.
	returns := keptPaths(s.oldFromOld, s.roundTrip)
	texts := slices.Concat(textsOf(s.newFromOld.raw), textsOf(s.newFromOld.state), textsOf(s.roundTrip.state))
	if x.new.hasUnreadState() {
		texts = append(texts, string(s.newFromOld.saved))
	}
	kept, sent := vocabularyOf(texts...), x.logVocabulary()

	// Restore may make up values of its own, such as random IDs. Recording the state lets learnNoise find them.
	x.observe(x.old.name, ownRole, s.oldFromOld.state)

	type place struct {
		rule *upgradeRule
		kind string
	}
	counts := map[place]int{}
	image.EachValue(s.oldFromOld.state, s.newFromOld.state, func(d image.Difference) {
		isData := !d.Before.Zero && !x.constantTexts[d.Before.Text] && !x.old.noise.has(d) && isPlainText(d.Before.Text)
		if !isData || isKept(d) || returns[d.Path] || counts[place{dataIsLost, d.Kind}] == image.MaxOfKind {
			return
		}
		r := ruleOfLoss(d, kept, sent)
		if r != nil && counts[place{r, d.Kind}] < image.MaxOfKind && !x.isNoise(x.old.name, d) {
			counts[place{r, d.Kind}]++
			x.add(x.differenceOf(r, d))
		}
	})
}

// isKept reports whether both sides of d have the same value.
func isKept(d image.Difference) bool { return d.After != nil && d.After.Text == d.Before.Text }

// keptPaths returns the set of the paths at which b has the value of a.
func keptPaths(a, b *restoredMachine) map[string]bool {
	paths := map[string]bool{}
	if a.state != nil {
		image.EachValue(a.state, b.state, func(d image.Difference) { paths[d.Path] = isKept(d) })
	}
	return paths
}

// ruleOfLoss judges a value that is not at its old place after the upgrade. It returns nil if the value seems to have
// moved. Only a lost string is a violation, since other values may have been converted.
func ruleOfLoss(d image.Difference, kept, sent vocabulary) *upgradeRule {
	// A word counts as kept even if it is only a part of another. But a short word is part of many, so a field that is
	// still there and now empty needs whole words.
	isEmptied := d.After != nil && d.After.Zero && (d.After.Form == d.Before.Form || d.After.Text == "nil")
	words := wordsOf(d.Before.Text)
	missing := slices.DeleteFunc(slices.Clone(words), func(word string) bool {
		return kept.words[word] || (!isEmptied && kept.contains(word))
	})

	// If only some words are missing, one of them must come from a command. Any other may be a prefix that the old
	// version adds to its keys.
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

// compareUnread compares the bytes of the snapshots that the new version's two machines write, if the new version has
// state that cannot be read.
func (x *upgradeTrial) compareUnread(s *upgradeStates) {
	a, b := s.newFromOld.saved, s.newFromNew.saved
	if !x.new.hasUnreadState() || s.hasDiverged || a == nil || b == nil || histogramOf(a) == histogramOf(b) {
		return
	}

	d := bytesDifference(a, b)
	if word := x.lostWord(d, string(x.oldRun.Final)); word != "" {
		m := x.differenceOf(stateDiffers, d)
		m.lines = append(m.lines, fmt.Sprintf("%q is in the old snapshot, and is lost", word))
		x.add(m)
		s.hasDiverged = true
		return
	}

	x.ledger.caveat("snapshots differed after the upgrade, in state that cannot be read")
	x.add(x.differenceOf(encodingDiffers, d))
}

// bytesDifference returns the difference between the bytes of two snapshots.
func bytesDifference(before, after []byte) image.Difference {
	return image.Difference{Path: bytesArea, Kind: bytesArea,
		Before: image.NewLeaf(image.Quoted, string(before), false),
		After:  image.NewLeaf(image.Quoted, string(after), false)}
}

// lostWord looks for a loss in bytes of an unknown format. It returns a word that the commands, the old bytes and
// d.After have, and that d.Before lacks, or "".
func (x *upgradeTrial) lostWord(d image.Difference, old string) string {
	// Binary data has short words by chance.
	const shortest = 4
	isText := isPlainText(d.After.Text)
	sent, had, kept := x.logVocabulary(), vocabularyOf(old), vocabularyOf(d.Before.Text)
	for _, word := range wordsOf(d.After.Text) {
		if (isText || len(word) >= shortest) && sent.words[word] && had.words[word] && !kept.contains(word) {
			return word
		}
	}
	return ""
}

// isMigratedWithLoss reports whether the new version has rewritten a binary row of an old snapshot, and has lost a word
// in doing so.
func (x *upgradeTrial) isMigratedWithLoss(s *upgradeStates, d image.Difference) bool {
	if !isBinaryRow(d.Before) || !isBinaryRow(d.After) {
		return false
	}
	old := textsOf(s.oldFromOld.raw)
	return !slices.Contains(old, d.Before.Text) && x.lostWord(d, strings.Join(old, "\n")) != ""
}
