package wording

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// Kind says what a renderer may do with a Part.
type Kind string

// The kinds of parts.
const (
	// KindVerbatim is shown as it is.
	KindVerbatim Kind = ""
	// KindWords is Lockstep's own prose, which may mention a canister.
	KindWords Kind = "words"
	// KindMethod is a title such as kv.put, with the method's name in the module.
	KindMethod Kind = "method"
	// KindVariant has another spelling for a user with a Go package.
	KindVariant Kind = "variant"
)

// Part is a piece of a Text.
type Part struct {
	Kind Kind `json:"kind,omitempty"`
	// Stored is the stored spelling, which is never empty. InGo is the other spelling of a variant.
	Stored string `json:"stored"`
	InGo   string `json:"in_go,omitempty"`
}

// Text is a finding, or a piece of one. The empty Text has no parts. No function changes a Text in place.
type Text []Part

func single(p Part) Text {
	if p.Stored == "" {
		return nil
	}
	return Text{p}
}

// Verbatim returns a text that every reader sees as it is.
func Verbatim(s string) Text { return single(Part{Stored: s}) }

// Words returns Lockstep's own prose. It must have nothing of the user's in it.
func Words(s string) Text { return single(Part{Kind: KindWords, Stored: s}) }

// Method returns the subject PROGRAM.METHOD.
func Method(title string) Text { return single(Part{Kind: KindMethod, Stored: title}) }

// Variant returns a text that a user with a Go package sees as inGo, which may be empty.
func Variant(stored, inGo string) Text {
	return single(Part{Kind: KindVariant, Stored: stored, InGo: inGo})
}

// Concat returns the texts one after another.
func Concat(texts ...Text) Text { return slices.Concat(texts...) }

// Join is like strings.Join.
func Join(texts []Text, separator string) (joined Text) {
	for i, t := range texts {
		if i > 0 {
			joined = append(joined, Verbatim(separator)...)
		}
		joined = append(joined, t...)
	}
	return joined
}

// Strings returns the stored spelling of each text.
func Strings(texts []Text) (stored []string) {
	for _, t := range texts {
		stored = append(stored, t.String())
	}
	return stored
}

// String returns the stored spelling.
func (t Text) String() string {
	var b strings.Builder
	for _, p := range t {
		b.WriteString(p.Stored)
	}
	return b.String()
}

// Varies reports whether a reader may see something other than the stored spelling.
func (t Text) Varies() bool {
	return slices.ContainsFunc(t, func(p Part) bool {
		if p.Kind == KindWords {
			return strings.Contains(strings.ToLower(p.Stored), "canister")
		}
		return p.Kind != KindVerbatim
	})
}

// Escaped returns t with its control codes and line breaks escaped.
func (t Text) Escaped() Text {
	escaped := slices.Clone(t)
	for i, p := range t {
		escaped[i].Stored = textfile.Escape(p.Stored, "")
		escaped[i].InGo = textfile.Escape(p.InGo, "")
	}
	return escaped
}

// Cut is like strings.Cut for the stored spelling.
func (t Text) Cut(separator string) (before, after Text, found bool) {
	stored := t.String()
	i := strings.Index(stored, separator)
	if i < 0 {
		return t, nil, false
	}
	return t.slice(0, i), t.slice(i+len(separator), len(stored)), true
}

// Edited returns the text whose stored spelling is s, which is that of t with another end, as after shortening. The
// common beginning keeps its parts, and the rest is verbatim.
func (t Text) Edited(s string) Text {
	stored := t.String()
	common := 0
	for common < min(len(stored), len(s)) && stored[common] == s[common] {
		common++
	}
	for common > 0 && common < len(s) && !utf8.RuneStart(s[common]) {
		common--
	}
	return Concat(t.slice(0, common), Verbatim(s[common:]))
}

// slice returns the parts between two offsets in the stored spelling. A piece of a name or a variant is verbatim.
func (t Text) slice(from, to int) (parts Text) {
	offset := 0
	for _, p := range t {
		start, end := max(from-offset, 0), min(to-offset, len(p.Stored))
		offset += len(p.Stored)

		switch {
		case start >= end:
		case end-start == len(p.Stored):
			parts = append(parts, p)
		case p.Kind == KindWords:
			parts = append(parts, Words(p.Stored[start:end])...)
		default:
			parts = append(parts, Verbatim(p.Stored[start:end])...)
		}
	}
	return parts
}

// Within returns the text whose stored spelling is s, for an s that was built from the stored spellings of the inner
// texts, in their order. It is for the results of functions that take and return strings, such as fmt.Errorf. An inner
// text that s lacks is skipped, and all around the others is verbatim.
func Within(s string, inner ...Text) (t Text) {
	for _, in := range inner {
		if before, after, found := strings.Cut(s, in.String()); found {
			t = append(t, Concat(Verbatim(before), in)...)
			s = after
		}
	}
	return append(t, Verbatim(s)...)
}
