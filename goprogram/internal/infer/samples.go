package infer

import (
	"cmp"
	"go/ast"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// A random string hardly ever gets past a parser such as net.SplitHostPort. This file has valid texts for the parsers
// of the standard library, which a generator tries for the strings that reach them.

// A program may contact the addresses that it parses. So all hosts are loopback or reserved for documentation, and a
// resolver gets only literal loopback addresses.
var (
	hostPorts = []string{"127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.2:7003", "127.0.0.3:7004", "[::1]:7005"}
	naturals  = []string{"0", "1", "2", "3", "10", "25"}
	integers  = append([]string{"-1"}, naturals...)
	decimals  = append([]string{"0.5", "2.25"}, integers...)
	documents = []string{`{"a":1}`, `{"a":"b","c":[1,2]}`, `{}`, `[1,2]`, `"a"`}
	hexTexts  = []string{"0a1b2c3d", strings.Repeat("a1", 16), strings.Repeat("b2", 20), strings.Repeat("c3", 32)}
	// These need no padding, and have only the characters that the standard alphabets share.
	base64Texts = []string{"YWJj", "a2V5", "c2FtcGxl", "MTIz"}
	base32Texts = []string{"MFRGGADF", "C5H66P35", "ABCDEFGH234567AB"}
)

// parsers lists valid texts for the parsers of the standard library. The decoders of commands are in decoder.go.
// Some texts are not in their canonical form, since code may normalize them or not.
var parsers = []struct {
	// owners lists packages or receivers, separated by spaces.
	owners string
	// names lists their functions in the same way, without the prefix Must.
	names string
	// text is the index of the parsed argument.
	text    int
	samples []string
}{
	{"net", "SplitHostPort", 0, hostPorts},
	{"net", "ResolveTCPAddr ResolveUDPAddr", 1, hostPorts[:4]},
	{"net", "ResolveIPAddr", 1, []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"}},
	{"net/netip", "ParseAddrPort", 0, hostPorts},
	{"net net/netip", "ParseIP ParseAddr", 0, []string{"192.0.2.1", "192.0.2.2", "198.51.100.7", "2001:DB8::01"}},
	{"net net/netip", "ParseCIDR ParsePrefix", 0,
		[]string{"192.0.2.0/24", "192.0.2.0/30", "198.51.100.1/28", "2001:db8::/120"}},
	{"net", "ParseMAC", 0, []string{"00:00:5e:00:53:01", "00:00:5e:00:53:02", "00:00:5e:00:53:af"}},
	{"net/url", "Parse ParseRequestURI", 0,
		[]string{"https://example.com/a", "https://example.org/b?c=1&d=2", "http://127.0.0.1:7001"}},
	{"net/url", "ParseQuery QueryUnescape PathUnescape", 0, []string{"a=1", "a=2&b=3", "c=a%20b"}},
	{"net/mail", "ParseAddress ParseAddressList", 0, []string{"a@example.com", "b@example.org", "C <c@example.com>"}},
	{"net/mail net/http", "ParseDate ParseTime", 0, timesIn("Mon, 02 Jan 2006 15:04:05 GMT")},
	{"time", "ParseDuration", 0, []string{"100ms", "1s", "1m30s", "1h", "24h"}},
	{"time", "LoadLocation", 0, []string{"UTC", "", "Europe/Berlin", "Asia/Tokyo"}},
	{"strconv (*math/big.Int)", "Atoi ParseInt SetString", 0, integers},
	{"strconv", "ParseUint", 0, naturals},
	{"strconv math/big (*math/big.Float) (*math/big.Rat)", "ParseFloat ParseComplex SetString Parse", 0, decimals},
	{"strconv", "ParseBool", 0, []string{"true", "false", "1"}},
	{"strconv", "Unquote", 0, []string{`"a"`, `"b"`, `"a\tb"`}},
	{"encoding/hex", "DecodeString", 0, hexTexts},
	{"encoding/hex", "Decode AppendDecode", 1, hexTexts},
	{"(*encoding/base64.Encoding)", "DecodeString", 0, base64Texts},
	{"(*encoding/base64.Encoding)", "Decode AppendDecode", 1, base64Texts},
	{"(*encoding/base32.Encoding)", "DecodeString", 0, base32Texts},
	{"(*encoding/base32.Encoding)", "Decode AppendDecode", 1, base32Texts},
	{"encoding/json", "Valid", 0, documents},
	{"encoding/json", "Compact Indent", 1, documents},
	{"encoding/csv", "NewReader", 0, []string{"a,b", "a,1\nb,2\n", "1,2,3"}},
	{"encoding/pem", "Decode", 0, []string{pemOf("CERTIFICATE"), pemOf("PUBLIC KEY"), pemOf("MESSAGE")}},
	{"regexp", "Compile CompilePOSIX Match MatchString", 0, []string{"a", "^[ab]$", "key[0-9]+", ".*"}},
	{"path path/filepath", "Match", 0, []string{"*", "[ab]", "key*", "/a/?"}},
	{"mime", "ParseMediaType", 0, []string{"text/plain", "application/json", "text/html; charset=utf-8"}},
	{"(*text/template.Template) (*html/template.Template)", "Parse", 0, []string{"a", `{{"b"}}`, "{{if .}}c{{end}}"}},
	{"fmt", "Sscan Sscanln", 0, naturals},
}

func pemOf(label string) string {
	return "-----BEGIN " + label + "-----\nYWJj\n-----END " + label + "-----\n"
}

// timesIn returns times in the past and in the future. They differ in each part, since a layout may have only one.
func timesIn(layout string) (texts []string) {
	for i, year := range []int{2020, 2024, 2035, 2060} {
		texts = append(texts, time.Date(year, time.Month(2+i), 1+i, 9+2*i, 15*i, i, 0, time.UTC).Format(layout))
	}
	return texts
}

var scanVerb = regexp.MustCompile(`%\d*[a-zA-Z%]`)

// scannedBy returns texts that match a format of fmt.Sscanf.
func scannedBy(format string) (texts []string) {
	for n := range 4 {
		texts = append(texts, scanVerb.ReplaceAllStringFunc(format, func(verb string) string {
			n++
			width, _ := strconv.Atoi(verb[1 : len(verb)-1]) // 0 if it has none
			digit := strconv.Itoa(n % 8)
			bit := strconv.Itoa(n % 2)
			special := map[byte]string{'%': "%", 'q': `"` + digit + `"`, 'b': bit, 't': bit, 'U': "U+003" + digit}
			return cmp.Or(special[verb[len(verb)-1]], strings.Repeat("0", min(max(width-1, 0), 64))+digit)
		}))
	}
	return texts
}

// samplesFor returns valid texts for the function with a full name, and their position in args. It returns no texts
// for a function that is no parser.
func samplesFor(fullName string, args tuple) (position int, texts []string) {
	constantOr := func(i int, otherwise string) string {
		if c, ok := args[i].(constant); ok {
			return c.text()
		}
		return otherwise
	}
	switch fullName {
	case "time.Parse", "time.ParseInLocation":
		return 1, timesIn(constantOr(0, time.RFC3339))
	case "fmt.Sscanf":
		return 0, scannedBy(constantOr(1, "%d"))
	}

	dot := strings.LastIndexByte(fullName, '.')
	owner, name := fullName[:max(dot, 0)], strings.TrimPrefix(fullName[dot+1:], "Must")
	for _, p := range parsers {
		if slices.Contains(strings.Fields(p.owners), owner) && slices.Contains(strings.Fields(p.names), name) {
			return p.text, p.samples
		}
	}
	return 0, nil
}

// noteParser records samples for the part of the input that a call of a library's function parses.
func (w *walk) noteParser(fullName string, args tuple) {
	if !slices.ContainsFunc(args, func(v value) bool { return streamOf(v) != nil }) {
		return
	}
	i, texts := samplesFor(fullName, args)
	if s := streamOf(args[i]); s != nil && s.offset == 0 {
		w.samples[s.at] = ordered.Add(w.samples[s.at], texts...)
	}
}

// Samples returns valid texts for each parser that is called in decls. Unlike the samples in a form, they also cover
// the texts that a walk cannot follow, such as those that one command stores and another parses.
func Samples(code *gosource.Code, decls []ast.Node) (lists [][]string) {
	p := &Program{Code: code}
	for call := range gosource.Nodes[*ast.CallExpr](decls...) {
		args := make(tuple, max(len(call.Args), 2)) // one call may supply all arguments
		for i, e := range call.Args {
			if c, ok := p.constantOf(e); ok {
				args[i] = c
			}
		}

		i, texts := samplesFor(code.CalleeName(call), args)
		isListed := slices.ContainsFunc(lists, func(old []string) bool { return slices.Equal(old, texts) })
		if texts != nil && args[i] == nil && !isListed {
			lists = append(lists, texts)
		}
	}
	return lists
}
