package fsmtest

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// answerRoot is the first element of the paths into Apply's result.
const answerRoot = "answer"

// segments splits a path into its field names and bracketed keys: stats["a.b"][3] becomes stats, ["a.b"] and [3].
func segments(path string) (list []string) {
	for path = strings.TrimPrefix(path, "."); path != ""; path = strings.TrimPrefix(path, ".") {
		end := strings.IndexAny(path, ".[")
		if end == 0 && path[0] == '[' {
			end = keyEnd(path)
		}
		if end <= 0 {
			end = len(path)
		}
		list, path = append(list, path[:end]), path[end:]
	}
	return list
}

// keyEnd returns the length of the key in brackets with which a path begins.
func keyEnd(path string) int {
	depth := 0
	for i := 0; i < len(path); i++ {
		switch path[i] {
		case '"':
			if text, err := strconv.QuotedPrefix(path[i:]); err == nil {
				i += len(text) - 1
			}
		case '[':
			depth++
		case ']':
			if depth--; depth == 0 {
				return len(path) - len(strings.TrimLeft(path[i+1:], "'"))
			}
		}
	}
	return len(path)
}

// prefixMatches reports whether a path and a pattern match up to the length of the shorter. [*] in the pattern matches
// any key.
func prefixMatches(path, pattern []string) bool {
	for i := range min(len(path), len(pattern)) {
		if path[i] != pattern[i] && (pattern[i] != "[*]" || path[i][0] != '[') {
			return false
		}
	}
	return true
}

// differences returns the differences between a and b that are neither noise in known, nor covered by Options.Ignore.
// root is answerRoot for two responses, and "" for memory.
func (rn *runner) differences(root string, known noise, a, b *image.Image) []image.Difference {
	return image.DifferencesExcept(a, b, func(d image.Difference) bool {
		return known.has(root, d) || rn.ignores(root, d)
	})
}

// ignores reports whether Options.Ignore covers the difference d. root is prefixed to d's path: answerRoot for a
// response, and "" for memory. A difference between an empty container and a filled one is covered if all the elements
// are.
func (rn *runner) ignores(root string, d image.Difference) bool {
	if len(rn.Ignore) == 0 {
		return false
	}
	path, deeper := segments(root+d.Path), false
	for _, text := range rn.Ignore {
		if pattern := segments(text); len(pattern) > 0 && prefixMatches(path, pattern) {
			if len(pattern) <= len(path) {
				return true
			}
			deeper = true
		}
	}
	if !deeper {
		return false
	}
	inside := elementsOf(d)
	return len(inside) > 0 && !slices.ContainsFunc(inside, func(e image.Difference) bool { return !rn.ignores(root, e) })
}

// elementsOf splits a difference between a filled container and an empty or absent one into one difference per element.
// It returns nil for any other difference.
func elementsOf(d image.Difference) (inside []image.Difference) {
	filled, other := d.Before, d.After
	if filled == nil || len(filled.Parts) == 0 {
		filled, other = other, filled
	}
	if filled == nil || filled.Form == image.Record || other != nil && len(other.Parts) > 0 {
		return nil
	}
	for i, p := range filled.Parts {
		inside = append(inside, image.Difference{Path: d.Path + keyOf(filled, i), Before: p.Image})
	}
	return inside
}

// keyOf returns the path segment for part number i of m: "[i]" in a list, and otherwise its name. That is "" for the
// rows of a go-memdb table, which lie next to its indexes.
func keyOf(m *image.Image, i int) string {
	if m.Form == image.List {
		return "[" + strconv.Itoa(i) + "]"
	}
	return m.Parts[i].Name
}

// hasPath reports whether a pattern matches any path in an image.
func hasPath(m *image.Image, pattern []string) bool {
	if m == nil || len(pattern) == 0 {
		return m != nil
	}
	for i, p := range m.Parts {
		step := segments(keyOf(m, i))
		if prefixMatches(step, pattern) && hasPath(p.Image, pattern[min(len(step), len(pattern)):]) {
			return true
		}
	}
	return false
}

// ignorePattern returns the most specific Options.Ignore pattern that hides the difference d whatever the commands are.
// It replaces each key in d's path with [*], unless the key seems to be a constant of the program. That is assumed for
// a string key that an empty machine already has, or that occurs in no command of s.
func (rn *runner) ignorePattern(root string, d image.Difference, s script) string {
	path, text := segments(d.Path), root
	for i, segment := range path {
		if segment[0] != '[' {
			text += "." + segment
			continue
		}
		key, err := strconv.Unquote(strings.Trim(segment, "[]"))
		constant := err == nil && !slices.ContainsFunc(slices.Concat(s.entries, s.other), func(e entry) bool {
			return bytes.Contains(e.data, []byte(key)) || len(e.data) > 0 && strings.Contains(key, string(e.data))
		})
		if !constant && (err != nil || root != "" || !hasPath(rn.empty, path[:i+1])) {
			segment = "[*]"
		}
		text += segment
	}
	return strings.TrimPrefix(text, ".")
}

// matchPatterns records which patterns of Options.Ignore match a path in an outcome.
func (rn *runner) matchPatterns(out *outcome) {
	for _, text := range rn.Ignore {
		if rn.coverage.matched[text] {
			continue
		}
		pattern := segments(text)
		inAnswer := func(a *image.Image) bool {
			return len(pattern) > 0 && pattern[0] == answerRoot && hasPath(a, pattern[1:])
		}
		rn.coverage.matched[text] = len(pattern) > 0 &&
			(hasPath(out.cut, pattern) || hasPath(out.end, pattern) || slices.ContainsFunc(out.answers, inAnswer))
	}
}

// reportPatterns logs a note for each pattern of Options.Ignore that matched nothing, and one if the patterns hide
// everything that the commands changed in memory.
func (rn *runner) reportPatterns() {
	rn.t.Helper()
	for _, text := range rn.Ignore {
		if !rn.coverage.matched[text] {
			rn.logOrFail(fmt.Sprintf("the pattern %q of Options.Ignore has matched nothing. Write a path as reports do, "+
				"with [*] for any key.", text), true)
		}
	}
	if rn.coverage.ignoredChange && !rn.coverage.memoryChange {
		rn.logOrFail("Options.Ignore hides all that commands change in the machine's memory: nothing is left to compare "+
			"there.", true)
	}
}
