package command

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// leaf is a string, a byte string or an integer in a command.
type leaf struct {
	// name is that of the nearest field.
	name string
	// value is a string, an int64 or a uint64.
	value any
	// keepsLength is set for a string that must not grow.
	keepsLength bool
}

// rewriter returns one command, with the values that replace returns for its leaves. Their order is always the same.
type rewriter func(replace func(leaf) any) []byte

func (r rewriter) leaves() (all []leaf) {
	r(func(l leaf) any {
		all = append(all, l)
		return l.value
	})
	return all
}

const (
	maxRenamings = 12
	// digits is the length of the number in a new name.
	digits = 4
	// idLength is the length from which a string may be a UUID or a hash, whose length the program checks.
	idLength = 16
)

// Names are the only sign of a field's role where no form shows it. A wrong guess loses a renaming, or wastes one.
var (
	kindName = regexp.MustCompile(`(?i)(^|_)(op|opcode|operation|cmd|command|action|method|verb|type|kind)$`)
	keyName  = regexp.MustCompile(`(?i)(^|_)(k|key|id|uuid|name|path)s?$`)
)

// Renamings returns functions that make many commands of one. The first renames all its strings, and each further one
// changes a single string or integer, the likeliest keys first. None changes the kind of the command. Each gives other
// data for each n from 0 to 9999. The result is nil unless the command has a form, or is JSON or words.
func (e *Entries) Renamings(data []byte) (renamings []func(n int) []byte) {
	form, rewrite := e.rewriterOf(data)
	if rewrite == nil {
		return nil
	}

	leaves := rewrite.leaves()
	var singles, texts []int
	for i, l := range leaves {
		if !kindName.MatchString(candidName(l.name)) {
			singles = append(singles, i)
		}
	}
	slices.SortStableFunc(singles, func(a, b int) int { return cmp.Compare(leaves[a].rank(), leaves[b].rank()) })

	// Each try reads the whole command, which may have thousands of leaves.
	for _, i := range singles[:min(len(singles), 4*maxRenamings)] {
		rename := renaming(rewrite, leaves, []int{i})
		if other, _ := e.decode(rename(0)); form >= 0 && other != form {
			continue
		}
		renamings = append(renamings, rename)
		if text, _ := leaves[i].value.(string); text != "" { // an empty one mostly stands for an absent option
			texts = append(texts, i)
		}
	}

	if len(texts) > 1 {
		renamings = slices.Insert(renamings, 0, renaming(rewrite, leaves, texts))
	}
	return renamings[:min(len(renamings), maxRenamings)]
}

// renaming returns the function that renames the leaves at some positions.
func renaming(rewrite rewriter, leaves []leaf, positions []int) func(n int) []byte {
	return func(n int) []byte {
		i := -1
		return rewrite(func(l leaf) any {
			i++
			if slices.Contains(positions, i) {
				return leaves[i].renamed(n)
			}
			return l.value
		})
	}
}

func (l leaf) isZero() bool { return l.value == "" || l.value == int64(0) || l.value == uint64(0) }

// rank is lowest for the likeliest key.
func (l leaf) rank() (rank int) {
	if l.isZero() {
		rank += 4
	}
	if !keyName.MatchString(candidName(l.name)) {
		rank += 2
	}
	if _, isText := l.value.(string); !isText {
		rank++
	}
	return rank
}

// renamed returns the value with the number n. A text keeps its prefix, and base64 stays valid.
func (l leaf) renamed(n int) any {
	switch v := l.value.(type) {
	case int64:
		return v + 1 + int64(n)
	case uint64:
		return v + 1 + uint64(n)
	}

	text, number := l.value.(string), fmt.Sprintf("%0*d", digits, n)
	switch {
	case l.keepsLength || len(text) >= idLength && isHex(text):
		return text[:len(text)-digits] + number
	case strings.HasSuffix(text, "="):
		return number + text
	}
	return text + number
}

func isHex(text string) bool { return strings.Trim(text, "0123456789abcdefABCDEF-") == "" }

// rewriterOf returns the position of a command's form, or -1, and the rewriter that keeps the most of it, or nil.
func (e *Entries) rewriterOf(data []byte) (form int, _ rewriter) {
	form, value := e.decode(data)
	inJSON := jsonRewriter(data)
	if form < 0 && inJSON == nil {
		return form, wordRewriter(data)
	} else if form < 0 {
		return form, inJSON
	}

	shape := e.Forms[form].Params.Fields[0].Shape
	if shape.Format == Verbatim && inJSON == nil && wordRewriter(data) != nil {
		return form, wordRewriter(data)
	}
	inForm := func(replace func(leaf) any) []byte {
		return []byte(shape.toWire(shape.rewritten("", value, replace)).(string))
	}

	// A form lacks the fields that inference has not understood, such as a payload in an interface.
	again := []byte(shape.toWire(value).(string))
	switch {
	case inJSON != nil && (shape.Format == Verbatim || !keepsJSON(data, again)):
		return form, inJSON
	case inJSON == nil && !bytes.Equal(again, data):
		return form, inPlace(data, inForm)
	}
	return form, inForm
}

var (
	plainText = regexp.MustCompile(`^[[:print:]\s]+$`)
	word      = regexp.MustCompile(`[^\s,;:=|]+`)
)

// wordRewriter returns the rewriter of a text such as "set a 1", or nil. Its first word is taken for the kind.
func wordRewriter(data []byte) rewriter {
	if !plainText.Match(data) || len(word.FindAll(data, 2)) < 2 {
		return nil
	}
	return func(replace func(leaf) any) []byte {
		name := "op"
		return word.ReplaceAllFunc(data, func(text []byte) []byte {
			l := leaf{name: name, value: string(text)}
			name = "word"
			return []byte(replace(l).(string))
		})
	}
}

// inPlace returns a rewriter that overwrites strings in the bytes of another encoder, and so keeps all else. It leaves
// other changes to inForm.
func inPlace(data []byte, inForm rewriter) rewriter {
	return func(replace func(leaf) any) []byte {
		patched, isPatched := slices.Clone(data), true
		encoded := inForm(func(l leaf) any {
			old, _ := l.value.(string)
			canPatch := len(old) >= digits && bytes.Count(data, []byte(old)) == 1
			l.keepsLength = l.keepsLength || canPatch

			v := replace(l)
			if v != l.value && canPatch && len(v.(string)) == len(old) {
				copy(patched[bytes.Index(data, []byte(old)):], v.(string))
			} else if v != l.value {
				isPatched = false
			}
			return v
		})
		if isPatched {
			return patched
		}
		return encoded
	}
}

// rewritten returns a copy of a free value of s, with the values that replace returns for its leaves. The constants of
// the source are none: they select the kind of a command, or a mode.
func (s *Shape) rewritten(name string, v any, replace func(leaf) any) any {
	switch {
	case s.Fixed != nil, v == nil:
		return v
	case s.Constants != nil:
		if c := v.(choice); c.index == len(s.Constants) {
			return choice{c.index, s.replaced(name, c.value, replace)}
		}
		return v
	}

	switch s.Kind {
	case Pointer:
		return s.Elem.rewritten(name, v, replace)
	case List, Map, Struct, Encoded:
		items := slices.Clone(v.([]any))
		for i := range items {
			f := Field{Shape: s.Elem}
			if s.Elem == nil {
				f = s.Fields[i]
			}
			items[i] = f.Shape.rewritten(cmp.Or(f.Name, name), items[i], replace)
		}
		return items
	case Choice, Either:
		c := s.chosen(v)
		return s.choose(c.index, s.Fields[c.index].Shape.rewritten(name, c.value, replace))
	}
	return s.replaced(name, v, replace)
}

// replaced is like rewritten for a scalar. It keeps one that has too few values, or that the program parses.
func (s *Shape) replaced(name string, v any, replace func(leaf) any) any {
	text, _ := v.(string)
	switch {
	case (s.Kind == Int || s.Kind == Uint) && s.Bits > 16,
		s.Kind == String && (s.Examples == nil || len(text) >= idLength && isHex(text)),
		s.Kind == Bytes && s.Len == 0:
		return replace(leaf{name: name, value: v})
	case s.Kind == Bytes && s.Len >= digits:
		return replace(leaf{name: name, value: string(s.byteArray(v)), keepsLength: true})
	}
	return v
}
