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

// parsedPath is a path such as leases["L"][20:], split into its steps.
type parsedPath struct {
	// labels has the field name, key or index of each step, without dots and brackets.
	labels []string
	// from is the N of a last step [N:], or 0.
	from int
}

// maxPosition bounds the N of [N:]. A memory has no more bytes.
const maxPosition = 1 << 32

// parsePath splits a path into its steps. The error is a *PathError.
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

// nameOf returns how a message refers to a path.
func nameOf(path string) string {
	if path == "" {
		return "the state"
	}
	return path
}
