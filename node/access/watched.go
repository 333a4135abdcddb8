package access

import (
	"slices"
	"sync/atomic"
)

// watched holds the last valid value parsed from a set of files. The zero value has no files and never changes.
type watched[T any] struct {
	atomic.Pointer[T]
	// fault says why the files cannot be used as they are now; nil if they can.
	fault atomic.Pointer[error]

	paths []string
	parse func(texts []string) (*T, error)
	// used holds the file contents that the value was parsed from, and seen those of the last poll.
	used, seen []string
}

func (w *watched[T]) begin(parse func([]string) (*T, error), paths ...string) (err error) {
	w.parse, w.paths = parse, paths
	if w.seen, err = w.read(); err != nil {
		return err
	}
	return w.use(w.seen)
}

func (w *watched[T]) read() (texts []string, err error) {
	for _, path := range w.paths {
		text, err := readText(path)
		if err != nil {
			return nil, err
		}
		texts = append(texts, string(text))
	}
	return texts, nil
}

func (w *watched[T]) use(texts []string) error {
	value, err := w.parse(texts)
	if err == nil {
		w.Store(value)
		w.used = texts
	}
	return err
}

// look polls the files and reports whether it loaded a new value. It loads them only when two polls in a row find the
// same contents, since a copy may be in progress.
func (w *watched[T]) look() (changed bool) {
	texts, err := w.read()
	if !slices.Equal(texts, w.seen) {
		w.seen = texts
		return false
	}
	if changed = err == nil && !slices.Equal(texts, w.used); changed {
		err = w.use(texts)
	}
	if err != nil {
		w.fault.Store(&err)
		return false
	}
	w.fault.Store(nil)
	return changed
}
