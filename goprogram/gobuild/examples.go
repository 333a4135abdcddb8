package gobuild

import (
	"go/ast"
	"go/constant"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// A type with UnmarshalText rejects most texts. So the interface lists examples for it, which generated calls use. They
// are inferred from the source, since a build runs none of the user's code.

// maxExamples limits the examples of a type.
const maxExamples = 64

// formats lists examples of well-known formats. A pattern matches the lowercase "PATH.NAME" of a library's type or
// function, and the first match counts. Each format has few examples, so that different calls often use the same value.
// The patterns are loose, so that they cover unknown libraries. A wrong match only adds texts that a parser rejects.
var formats = []struct {
	pattern  *regexp.Regexp
	examples []string
}{
	{regexp.MustCompile(`[ug]uid`), []string{"00000000-0000-4000-8000-000000000001",
		"00000000-0000-4000-8000-000000000002", "00000000-0000-4000-8000-000000000003",
		"00000000-0000-4000-8000-000000000004"}},
	{regexp.MustCompile(`\bulid\b`), []string{"01J00000000000000000000001", "01J00000000000000000000002",
		"01J00000000000000000000003"}},
	{regexp.MustCompile(`^math/big\.(new)?int$|\.u?int(128|256)$|uint256|^strconv\.(atoi|parseu?int)$`),
		[]string{"1", "2", "3", "10", "100", "0", "-1"}},
	{regexp.MustCompile(`decimal|\bapd\b|^math/big\.(new)?(float|rat)$|^strconv\.parsefloat$`),
		[]string{"1", "2", "10", "100", "0.5", "2.25", "0", "-1"}},
	{regexp.MustCompile(`^net(/netip)?\..*(addrport|hostport)$`),
		[]string{"192.0.2.1:80", "192.0.2.2:80", "[::1]:443"}},
	{regexp.MustCompile(`^net(/netip)?\..*(prefix|cidr)$`), []string{"192.0.2.0/24", "192.0.2.0/28", "2001:db8::/32"}},
	{regexp.MustCompile(`^net(/netip)?\..*(addr|ip)$`),
		[]string{"192.0.2.1", "192.0.2.2", "192.0.2.200", "2001:db8::1"}},
	{regexp.MustCompile(`semver|\.version$`), []string{"1.0.0", "1.2.3", "2.0.0"}},
	{regexp.MustCompile(`^time\.parseduration$`), []string{"1s", "100ms", "1m30s"}},
	{regexp.MustCompile(`^time\.time$`), []string{"2020-01-31T12:00:00Z", "2030-01-31T12:00:00Z"}},
	{regexp.MustCompile(`^time\.parse|\.(local)?date$`), []string{"2020-01-31", "2030-01-31"}},
	{regexp.MustCompile(`^net/url\.`), []string{"https://example.com/a", "https://example.com/b"}},
	{regexp.MustCompile(`^net/mail\.`), []string{"a@example.com", "b@example.com"}},
	{regexp.MustCompile(`^encoding/hex\.decode`), []string{strings.Repeat("a1", 8), strings.Repeat("a1", 16),
		strings.Repeat("a1", 20), strings.Repeat("a1", 32)}},
	{regexp.MustCompile(`^regexp\.regexp$`), []string{"key0", "key[12]", ".*"}},
}

// formatOf returns the examples for a library's type or function, or nil.
func formatOf(o types.Object) []string {
	name := strings.ToLower(o.Pkg().Path() + "." + o.Name())
	for _, f := range formats {
		if f.pattern.MatchString(name) {
			return f.examples
		}
	}
	return nil
}

// parserExamples returns texts that a parsing method, such as UnmarshalText, is likely to accept.
func parserExamples(code *gosource.Code, method types.Object) []string {
	return slices.Concat(parserTexts(code, method))
}

// parserTexts returns the texts that the source of a parsing method suggests. If there are fewer than two, guesses has
// some plain words and numbers, and one example of every format.
func parserTexts(code *gosource.Code, method types.Object) (suggested, guesses []string) {
	f := exampleFinder{Code: code, seen: map[types.Object]bool{}}
	f.visit(method)

	n := len(f.examples)
	if n < 2 {
		f.add("key0", "key1", "2", "0.5", "en", "USD")
		for _, format := range formats {
			f.add(format.examples[0])
		}
	}
	return f.examples[:n:n], f.examples[n:]
}

// exampleFinder collects examples from the code that an UnmarshalText method uses.
type exampleFinder struct {
	*gosource.Code
	// seen has the objects that have been visited.
	seen map[types.Object]bool
	// examples has at most maxExamples different texts, in the order in which they were found.
	examples []string
}

func (f *exampleFinder) add(texts ...string) {
	f.examples = ordered.Add(f.examples, texts...)
	f.examples = f.examples[:min(len(f.examples), maxExamples)]
}

// visit adds the format of a library's function, or searches the declaration of the user's function or variable.
func (f *exampleFinder) visit(o types.Object) {
	if o == nil || o.Pkg() == nil || f.seen[o] {
		return
	}
	f.seen[o] = true

	fn, isFunc := o.(*types.Func)
	switch {
	case f.Owns(o.Pkg()) && (isFunc || gotypes.IsPackageVariable(o)):
		if decl := f.Declaration(o); decl != nil {
			ast.Inspect(decl, f.inspect)
		}
	case isFunc && fn.Signature().Recv() != nil:
		if named := gotypes.Receiver(fn); named != nil && parsingMethod.MatchString(fn.Name()) {
			f.add(formatOf(named.Obj())...)
		}
	case isFunc:
		f.add(formatOf(o)...)
	}
}

// parsingMethod matches the methods by which a library's type reads a text. A use of any other method, such as String,
// says nothing about the input. A parser with another name adds no examples.
var parsingMethod = regexp.MustCompile(`^(Unmarshal|SetString|Parse|Scan)`)

// inspect is the callback of ast.Inspect. It takes examples from string constants, except the messages of errors, and
// visits the objects that the code uses.
func (f *exampleFinder) inspect(n ast.Node) bool {
	if call, ok := n.(*ast.CallExpr); ok && createsError(f.Code, call) {
		return false
	}
	if e, ok := n.(ast.Expr); ok && f.Info.Types[e].Value != nil {
		if v := f.Info.Types[e].Value; v.Kind() == constant.String {
			f.add(examplesFrom(constant.StringVal(v))...)
		}
		return false
	}
	if id, ok := n.(*ast.Ident); ok {
		f.visit(f.Info.Uses[id])
	}
	return true
}

var (
	// scanVerb matches a verb in a format of fmt.Sscanf, as in "%d-%d".
	scanVerb = regexp.MustCompile(`%\d*[dfgsvx]`)
	// separatorPattern matches a text without letters and digits, such as "/".
	separatorPattern = regexp.MustCompile(`^[^\pL\pN]+$`)
	// prefixPattern matches a text that ends like a prefix, such as "user:".
	prefixPattern = regexp.MustCompile(`[-_:/#]$`)
)

// examplesFrom returns the texts that a constant in a parser suggests. It guesses the role of the constant from its
// characters: a format for scanning, a separator, a prefix, or a whole text. A wrong guess wastes calls.
func examplesFrom(c string) []string {
	switch {
	case c == "" || len(c) > maxStringBytes || !utf8.ValidString(c):
		return nil
	case scanVerb.MatchString(c):
		return []string{scanVerb.ReplaceAllString(c, "1"), scanVerb.ReplaceAllString(c, "2")}
	case separatorPattern.MatchString(c):
		return []string{c, "1" + c + "2", "2" + c + "1", "a" + c + "b", "1" + c + "2" + c + "3"}
	case prefixPattern.MatchString(c):
		return []string{c + "1", c + "2"}
	}
	return []string{c}
}
