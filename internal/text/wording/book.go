package wording

import "slices"

// Book holds the texts behind the string fields of the struct that embeds it. It has no exported names, so it adds
// nothing to that struct's API or JSON. A copy of a Book is independent of the original.
type Book struct{ entries []entry }

type entry struct {
	stored string
	text   Text
}

// Owner is a pointer to a struct that embeds a Book.
type Owner interface{ book() *Book }

func (b *Book) book() *Book { return b }

func (b *Book) index(stored string) int {
	return slices.IndexFunc(b.entries, func(e entry) bool { return e.stored == stored })
}

// Record keeps t for Of, and returns its stored spelling.
func Record(o Owner, t Text) string {
	b, stored := o.book(), t.String()
	if t.Varies() && b.index(stored) < 0 {
		b.entries = append(slices.Clip(b.entries), entry{stored, t})
	}
	return stored
}

// Of returns the recorded text with exactly this stored spelling. If there is none, the result is verbatim.
func Of(o Owner, stored string) Text {
	b := o.book()
	if i := b.index(stored); i >= 0 {
		return b.entries[i].text
	}
	return Verbatim(stored)
}

// Export returns the recorded texts, for a file or another process.
func Export(o Owner) (texts []Text) {
	for _, e := range o.book().entries {
		texts = append(texts, e.text)
	}
	return texts
}

// Import records the results of Export.
func Import(o Owner, texts []Text) {
	for _, t := range texts {
		Record(o, t)
	}
}
