package fsmcheck

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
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
func (x *upgradeTrial) logVocabulary() vocabulary {
	var texts []string
	for _, e := range x.oldLog().Entries {
		if !e.IsConfiguration() {
			texts = append(texts, string(e.Data))
		}
	}
	return vocabularyOf(texts...)
}

// findLostValues adds the values of the old state that the new version lacks, and that do not return in a round trip.
func (x *upgradeTrial) findLostValues(s *upgradeStates) {
	if s.oldFromOld.state == nil {
		return
	}

	returns := keptPaths(s.oldFromOld, s.roundTrip)
	texts := slices.Concat(textsOf(s.newFromOld.raw), textsOf(s.newFromOld.state), textsOf(s.roundTrip.state))
	if x.new.hasUnreadState() {
		texts = append(texts, string(s.newFromOld.saved))
	}
	kept, sent := vocabularyOf(texts...), x.logVocabulary()

	// Restore may make up values of its own, which learnNoise finds.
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

func isKept(d image.Difference) bool { return d.After != nil && d.After.Text == d.Before.Text }

// keptPaths returns the set of the paths at which b has the value of a.
func keptPaths(a, b *restoredMachine) map[string]bool {
	paths := map[string]bool{}
	if a.state != nil {
		image.EachValue(a.state, b.state, func(d image.Difference) { paths[d.Path] = isKept(d) })
	}
	return paths
}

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

func bytesDifference(before, after []byte) image.Difference {
	return image.Difference{Path: bytesArea, Kind: bytesArea,
		Before: image.NewLeaf(image.Quoted, string(before), false), After: image.NewLeaf(image.Quoted, string(after), false)}
}

// lostWord returns a word of the commands and of the old bytes that only d.After has, or "". It shows a loss in bytes of
// an unknown format.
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

// isMigratedWithLoss reports whether the new version has rewritten a binary row of an old snapshot, and lost a word.
func (x *upgradeTrial) isMigratedWithLoss(s *upgradeStates, d image.Difference) bool {
	if !isBinaryRow(d.Before) || !isBinaryRow(d.After) {
		return false
	}
	old := textsOf(s.oldFromOld.raw)
	return !slices.Contains(old, d.Before.Text) && x.lostWord(d, strings.Join(old, "\n")) != ""
}
