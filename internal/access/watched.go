package access

import (
	"slices"
	"sync/atomic"
)

// watched is the last usable value of some files. The zero value has no files and never changes.
type watched[T any] struct {
	atomic.Pointer[T]
	// fault says why the files cannot be used as they are now; nil if they can.
	fault atomic.Pointer[error]

	paths []string
	parse func(texts []string) (*T, error)
	// used are the texts of the value, seen those of the last look.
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

// look reports whether there is a new value. Files count only when two looks find them equal, since a copy may be under way.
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
