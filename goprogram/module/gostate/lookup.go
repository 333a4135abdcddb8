package gostate

import (
	"bytes"
	"errors"
	"slices"
)

// Summary describes one value of a state.
type Summary struct {
	// Text is the value on one line, which may be abridged.
	Text string
	// IsZero is set if the value reads as the zero of its type. An empty map is not zero.
	IsZero bool
}

// Lookup returns the value at a path, or nil if the state has none there.
func (s *State) Lookup(path string, o Options) (*Summary, error) { return s.LookupFrom(nil, path, o) }

// LookupFrom is like Lookup for a path that was written for the state other. That state may be of a version in which
// fields have other names. other may be nil.
func (s *State) LookupFrom(other *State, path string, o Options) (found *Summary, err error) {
	parsed, err := parsePath(path)
	if err != nil {
		return nil, nil // the path of a Change may be abridged
	}

	s.begin(o)
	if other != nil {
		s.renames.setPeer(other.program)
	}
	failed := catchFailure(func() {
		var w view
		if w, _, err = s.finder.find(s.root, parsed.labels); err == nil {
			found = &Summary{Text: s.format.inlineView(w, changeLimits), IsZero: s.views.isZeroView(w)}
		}
	})
	if errors.As(err, new(*PathError)) {
		return nil, nil
	}
	return found, errors.Join(failed, err)
}

// zeroTexts has the texts of the leaves that are zero values.
var zeroTexts = []string{"nil", "0", "false", "0s", "time.Time{}", "(0+0i)"}

// isZeroView reports whether w is the zero value of its type.
func (vw *viewer) isZeroView(w view) bool {
	// An interface, pointer, slice or map that is not nil is not zero, whatever it holds.
	if w.boxed || w.pointee != (extent{}) || w.storage != (extent{}) {
		return false
	}

	switch w.form {
	case leafForm:
		return slices.Contains(zeroTexts, w.text)
	case stringForm:
		isZero := true
		vw.mem.chunks(w.data, w.length, func(chunk []byte) { isZero = isZero && len(bytes.Trim(chunk, "\x00")) == 0 })
		return isZero
	case recordForm:
		return !slices.ContainsFunc(w.fields, func(f namedValue) bool { return !vw.isZeroView(vw.view(f.value)) })
	case listForm, mapForm:
		for key, elem := range w.each {
			if key.t != nil || !vw.isZeroView(vw.view(elem)) {
				return false
			}
		}
	}
	return true
}
