package systemapi

import "github.com/lockstep-raft/lockstep/internal/text/frozen"

// Limits, in bytes, on the retained head and tail of an execution's standard error. The head usually holds a panic's
// message.
const (
	firstWords = 1 << 10
	lastWords  = 512
)

// words holds the first and last bytes that an execution wrote to standard error. They are deterministic, like a reply,
// so they may be part of a trap's text.
type words struct {
	first, last []byte
	cut         bool // bytes were dropped between first and last
}

func (w *words) write(b []byte) {
	n := min(len(b), firstWords-len(w.first))
	w.first = append(w.first, b[:n]...)
	w.last = append(w.last, b[n:]...)
	if most := len(w.last) - lastWords; most > 0 {
		w.last, w.cut = append(w.last[:0], w.last[most:]...), true
	}
}

func (w *words) String() string {
	text := string(w.first)
	if w.cut {
		text += " … "
	}
	return frozen.TrimSpace(text + string(w.last))
}

// LastWords returns the text to append to a trap's reason: the start and end of this execution's standard error, or ""
// if it wrote none. Go and Rust panics and C assertions write there.
func (h *Host) LastWords() string {
	text := CleanText(h.words.String(), 2*(firstWords+lastWords))
	if text == "" {
		return ""
	}
	return "; standard error: " + text
}
