package gostate

import (
	"fmt"
	"strconv"
	"strings"
)

// PathError reports a path that is malformed, or that names nothing in a state.
type PathError struct{ Text string }

func (e *PathError) Error() string { return e.Text }

func pathError(format string, args ...any) error { return &PathError{fmt.Sprintf(format, args...)} }

// parsedPath is a path's labels, and the position that a last step [N:] selects.
type parsedPath struct {
	labels []string
	from   int
}

// maxPosition bounds the N of [N:]. A memory has no more bytes.
const maxPosition = 1 << 32

func parsePath(path string) (p parsedPath, err error) {
	for rest := strings.TrimPrefix(strings.TrimSpace(path), "."); rest != ""; {
		var label string
		if rest[0] == '[' {
			end := closingBracket(rest)
			if end < 0 {
				return p, pathError("invalid path %q: a [ or a quote is not closed", path)
			}
			label, rest = rest[1:end], rest[end+1:]

			if digits, isRange := strings.CutSuffix(label, ":"); isRange && rest == "" && isInteger(digits) {
				if p.from, err = strconv.Atoi(digits); err != nil || p.from < 0 || p.from > maxPosition {
					return p, pathError("invalid path %q: %s is no position", path, digits)
				}
				break
			}
		} else {
			end := strings.IndexAny(rest+".", ".[")
			label, rest = rest[:end], rest[end:]
		}

		if label == "" {
			return p, pathError(`invalid path %q: want fields, keys and indices, such as leases["L"][0].Owner`, path)
		}
		p.labels = append(p.labels, label)
		rest = strings.TrimPrefix(rest, ".")
	}
	return p, nil
}

// parseComparedPath is like parsePath, but refuses a last step [N:].
func parseComparedPath(path string) (parsedPath, error) {
	p, err := parsePath(path)
	if err == nil && p.from > 0 {
		err = pathError("invalid path %q: a comparison takes a whole list or map", path)
	}
	return p, err
}

// CheckPath returns a *PathError if Compare would refuse a path for any state.
func CheckPath(path string) error {
	_, err := parseComparedPath(path)
	return err
}

// closingBracket returns the index of the bracket that closes text's first, or -1. A key may contain brackets, and
// quoted strings.
func closingBracket(text string) int {
	depth := 0
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '[':
			depth++
		case ']':
			if depth--; depth == 0 {
				return i
			}
		case '"':
			quoted, err := strconv.QuotedPrefix(text[i:])
			if err != nil {
				return -1
			}
			i += len(quoted) - 1
		}
	}
	return -1
}

// join returns a path with one more step.
func join(path, step string) string {
	if path == "" {
		return strings.TrimPrefix(step, ".")
	}
	return path + step
}

// find returns the value that the labels lead to, and its path as Show writes it.
func (s *State) find(labels []string) (w view, path string, err error) {
	w = s.view(s.root)
	for _, label := range labels {
		var found *item
		if reason := catchUnreadable(func() { found = s.findItem(w, label) }); reason != "" {
			return w, path, fmt.Errorf("%s cannot be read: %w", nameOf(path), reason)
		}
		if found == nil {
			return w, path, s.notFound(w, path, label)
		}
		path = join(path, step(w.form, found.label))
		w = found.view
	}
	return w, path, nil
}

func (s *State) findItem(w view, label string) *item {
	switch w.form {
	case recordForm:
		for _, f := range w.fields {
			if f.name == label && !isHidden(f.t) {
				return &item{label, s.view(f.value)}
			}
		}
	case listForm:
		index, err := strconv.Atoi(label)
		if err != nil || index < 0 {
			return nil
		}
		if items, _, _ := s.items(w, index, 1); len(items) > 0 {
			return &items[0]
		}
	case tableForm:
		// A shell removes the quotes of a string, so a key may come without them.
		var otherwise *item
		quoted := strconv.Quote(label)
		for key, elem := range w.each {
			switch plain, familiar := s.keyTexts(key); {
			case label == plain:
				return &item{label, s.view(elem)}
			case label == familiar:
				otherwise = &item{label, s.view(elem)}
			case quoted == plain:
				otherwise = &item{quoted, s.view(elem)}
			}
		}
		return otherwise
	}
	return nil
}

// notFound returns the error for a label that w lacks. It says what w has.
func (s *State) notFound(w view, path, label string) error {
	const examples = 12
	items, total, _ := s.items(w, 0, examples)
	var labels []string
	for _, item := range items {
		labels = append(labels, item.label)
	}
	if total > len(items) {
		labels = append(labels, fmt.Sprintf("and %d more", total-len(items)))
	}

	name, label := nameOf(path), printable(label)
	switch {
	case w.form == recordForm && total > 0:
		return pathError("%s has no field %s, but %s", name, label, strings.Join(labels, ", "))
	case w.form == tableForm && total > 0:
		return pathError("%s has no key %s, but %s", name, label, strings.Join(labels, ", "))
	case w.form == listForm:
		// A B-tree is a list here, although its users think of its elements by their keys.
		if _, err := strconv.Atoi(label); err != nil {
			return pathError("%s has no element %s: select one by its position, as in %s[0]", name, label, name)
		}
		return pathError("%s has no element %s: its length is %d", name, label, total)
	}
	return pathError("%s has no part %s: it is %s", name, label, s.inlineView(w, changeLimits))
}

// nameOf returns how a message refers to a path.
func nameOf(path string) string {
	if path == "" {
		return "the state"
	}
	return path
}
