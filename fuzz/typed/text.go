package typed

import (
	"bytes"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// formats are the kinds of text that programs commonly validate. A format is likely at a position (place) in an
// argument whose name has one of the format's words.
var formats = []struct{ words, texts []string }{
	{[]string{"email", "mail"}, []string{"a@example.com", "b@example.com", "c@example.com"}},
	{[]string{"url", "uri", "endpoint", "webhook", "link"}, []string{"https://example.com/a", "https://example.com/b"}},
	{[]string{"phone", "mobile"}, []string{"+12025550101", "+12025550102"}},
	{[]string{"currency"}, []string{"USD", "EUR"}},
	{[]string{"country", "region"}, []string{"US", "DE"}},
	{[]string{"zone", "timezone", "tz"}, []string{"UTC"}},
	{[]string{"path", "dir", "file"}, []string{"/a", "/a/b", "/b"}},
	{[]string{"ip", "addr", "address", "host"}, []string{"192.0.2.1", "192.0.2.2", "192.0.2.1:80"}},
	{[]string{"amount", "price", "number", "version"}, []string{"1", "2", "10", "2.50"}},
	{[]string{"password", "secret", "title"}, []string{"Sample-text-1!", "Sample-text-2!"}},
	{[]string{"code", "sku"}, []string{"ABC", "ABC-123", "XYZ789"}},
	{[]string{"uuid"}, []string{"00000000-0000-4000-8000-000000000001", "00000000-0000-4000-8000-000000000002"}},
}

// timeLayouts are the ways in which texts commonly hold a time.
var timeLayouts = []string{time.DateOnly, time.RFC3339, "15:04"}

// addTexts adds the ways to generate a text or a blob at p, each with its prior weight: short keys, common formats,
// matches of the program's regular expressions, and the program's constants.
func (list *choices) addTexts(p *place, g *Generator) {
	add := func(g group, prior float64, text func(b *builder) string) {
		list.add(g, prior, func(b *builder, out []byte) []byte {
			contents := []byte(text(b))
			if n := p.hint.Length; n > 0 { // an array
				contents = append(contents, make([]byte, max(n-len(contents), 0))...)[:n]
			}
			if p.class == value.Text {
				contents = bytes.ToValidUTF8(contents, []byte("?"))
			}
			return value.AppendContents(out, p.class, contents)
		})
	}
	among := func(texts []string) func(*builder) string {
		return func(b *builder) string { return generate.Pick(b, texts) }
	}
	prior := func(words ...string) float64 {
		if slices.ContainsFunc(p.name, func(word string) bool { return slices.Contains(words, word) }) {
			return 2
		}
		return 0.02
	}

	add(groupUsual, 3, among([]string{"a", "b", "c"}))
	add(groupUsual, 1, func(b *builder) string { return "key" + strconv.Itoa(b.IntN(1000)) })
	p.emptyChoice = len(*list)
	add(groupUsual, 0.2, among([]string{""}))
	for _, f := range formats {
		add(groupUsual, prior(f.words...), among(f.texts))
	}
	for _, layout := range timeLayouts {
		add(groupUsual, prior("date", "day", "time", "at")/2, func(b *builder) string {
			return b.soon().UTC().Add(value.Day * time.Duration(b.IntN(3))).Format(layout)
		})
	}
	for _, pattern := range g.patternsOf(p.method) {
		add(groupUsual, 0.4, func(b *builder) string { return string(b.appendMatch(nil, pattern)) })
	}
	if all := p.method.Hints.Source.Strings; len(all) > 0 {
		add(groupSource, 0.8, func(b *builder) string { return b.withSuffix(generate.Pick(b, all)) })
	}
	for _, samples := range p.method.Hints.Samples {
		add(groupUsual, 1/float64(len(p.method.Hints.Samples)), among(samples))
	}

	// The program may parse a text only sometimes, or want more than its parser does. So other texts keep a share.
	if samples := p.method.Parsed[p.t]; samples != nil {
		list.scale(0.2)
		add(groupUsual, 7, among(samples))
	}

	// These are nearly certain to be what the program wants.
	if compared := p.hint.Compared.Strings; len(compared) > 0 {
		add(groupUsual, 4, among(compared))
	}
	if declared := p.hint.Declared.Strings; len(declared) > 0 {
		list.scale(0.1)
		add(groupUsual, 4, func(b *builder) string { return declared[b.favorite(p, len(declared))] })
	} else if examples := p.t.GoExamples(); examples != nil {
		list.scale(0.02)
		add(groupUsual, 3, among(examples))
	}
}

// withSuffix returns a constant of the source. If the constant looks like a prefix, such as "user-", it mostly appends
// a number.
func (b *builder) withSuffix(constant string) string {
	if last, _ := utf8.DecodeLastRuneInString(constant); strings.ContainsRune("-_:/#", last) && b.IntN(4) > 0 {
		return constant + strconv.Itoa(1+b.IntN(3))
	}
	return constant
}

// patternsOf returns the valid regular expressions in the source of m.
func (g *Generator) patternsOf(m *method) (parsed []*syntax.Regexp) {
	for _, pattern := range m.Hints.Patterns() {
		if re, err := syntax.Parse(pattern, syntax.Perl); err == nil {
			parsed = append(parsed, re)
		}
	}
	return parsed
}

// maxMatchBytes is the length from which appendMatch repeats nothing more.
const maxMatchBytes = 1024

// appendMatch appends a short text that a regular expression matches. It uses few different characters, so that calls
// often have the same text.
func (b *builder) appendMatch(out []byte, re *syntax.Regexp) []byte {
	repeat := func(n int) []byte {
		for i := 0; i < n && len(out) < maxMatchBytes; i++ {
			out = b.appendMatch(out, re.Sub[0])
		}
		return out
	}

	switch re.Op {
	case syntax.OpLiteral:
		return append(out, string(re.Rune)...)
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return append(out, 'a')
	case syntax.OpCharClass:
		return utf8.AppendRune(out, b.inClass(re.Rune))
	case syntax.OpAlternate:
		return b.appendMatch(out, generate.Pick(b, re.Sub))
	case syntax.OpStar, syntax.OpQuest:
		return repeat(b.IntN(2))
	case syntax.OpPlus:
		return repeat(1 + b.IntN(2))
	case syntax.OpRepeat:
		return repeat(re.Min)
	}

	for _, sub := range re.Sub {
		out = b.appendMatch(out, sub)
	}
	return out
}

// inClass returns a character in one of the ranges, which are pairs of the first and the last. It prefers letters and
// digits.
func (b *builder) inClass(ranges []rune) rune {
	for _, first := range "aA1" {
		r := first + rune(b.IntN(2))
		for pair := range slices.Chunk(ranges, 2) {
			if pair[0] <= r && r <= pair[1] {
				return r
			}
		}
	}
	if len(ranges) == 0 {
		return 'a'
	}
	return ranges[0]
}
