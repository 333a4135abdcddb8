package watch

import (
	"iter"
	"slices"
	"strings"
)

const (
	// Only the first hintBytes of a call's arguments count, and only their first hintWords.
	hintBytes = 512
	hintWords = 16
	// commonWord is the number of entries from which a word says nothing, such as 0 or true.
	commonWord = 16
)

// Hint says that an update with these arguments in JSON has run. The watches that share a word with them get an early
// turn. That is a guess, which changes only the order: a lane's pass reaches every watch.
func (h *Hub) Hint(canister string, args []byte) {
	t := h.table.Load()
	if t == nil {
		return
	}
	text := string(args[:min(len(args), hintBytes)])

	h.mu.Lock()
	defer h.mu.Unlock()
	for word := range words(text) {
		entries := t.words[word]
		if len(entries) == commonWord {
			continue
		}
		for _, e := range entries {
			if e.canister == canister {
				e.lane.hurry(e)
			}
		}
	}
}

// wordIndex has up to commonWord entries for each word of their arguments.
type wordIndex map[string][]*entry

func (index wordIndex) add(e *entry) {
	for word := range words(e.arg) {
		if len(index[word]) < commonWord {
			index[word] = append(index[word], e)
		}
	}
}

func (index wordIndex) remove(e *entry) {
	for word := range words(e.arg) {
		index[word] = slices.DeleteFunc(index[word], func(other *entry) bool { return other == e })
		if len(index[word]) == 0 {
			delete(index, word)
		}
	}
}

func words(text string) iter.Seq[string] {
	isSeparator := func(r rune) bool { return r <= ' ' || strings.ContainsRune(`[]{}",:`, r) }
	return func(yield func(string) bool) {
		n := 0
		for word := range strings.FieldsFuncSeq(text[:min(len(text), hintBytes)], isSeparator) {
			n++
			if n > hintWords || !yield(word) {
				return
			}
		}
	}
}
