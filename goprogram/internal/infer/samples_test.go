package infer

import (
	"encoding/base32"
	"encoding/base64"
	"encoding/csv"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"go/ast"
	goconstant "go/constant"
	"math/big"
	"mime"
	"net"
	"net/http"
	"net/mail"
	"net/netip"
	"net/url"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"text/template"
	"time"
	_ "time/tzdata" // the host may have no zones
)

// accepts returns a function that reports whether parse takes a text.
func accepts[T any](parse func(string) (T, error)) func(string) bool {
	return func(s string) bool { return isOK(parse(s)) }
}

func isOK[T any](_ T, err error) bool { return err == nil }

// isLoopback reports whether s is a literal loopback address, for which a resolver sends no query.
func isLoopback(s string) bool {
	host, _, _ := strings.Cut(s, ":")
	return net.ParseIP(host).IsLoopback()
}

var realParsers = map[string]func(s string) bool{
	"net.SplitHostPort":  func(s string) bool { h, _, _ := net.SplitHostPort(s); return net.ParseIP(h).IsLoopback() },
	"net.ResolveTCPAddr": func(s string) bool { return isLoopback(s) && isOK(net.ResolveTCPAddr("tcp4", s)) },
	"net.ResolveIPAddr":  func(s string) bool { return isLoopback(s) && isOK(net.ResolveIPAddr("ip", s)) },
	"net.ParseIP":        func(s string) bool { return net.ParseIP(s) != nil },
	"net.ParseCIDR":      func(s string) bool { _, _, err := net.ParseCIDR(s); return err == nil },

	"net.ParseMAC":              accepts(net.ParseMAC),
	"net/netip.MustParseAddr":   accepts(netip.ParseAddr),
	"net/netip.ParseAddrPort":   accepts(netip.ParseAddrPort),
	"net/netip.ParsePrefix":     accepts(netip.ParsePrefix),
	"net/url.ParseRequestURI":   accepts(url.ParseRequestURI),
	"net/url.ParseQuery":        accepts(url.ParseQuery),
	"net/mail.ParseAddress":     accepts(mail.ParseAddress),
	"net/mail.ParseDate":        accepts(mail.ParseDate),
	"net/http.ParseTime":        accepts(http.ParseTime),
	"time.ParseDuration":        accepts(time.ParseDuration),
	"time.LoadLocation":         accepts(time.LoadLocation),
	"strconv.Atoi":              accepts(strconv.Atoi),
	"strconv.ParseBool":         accepts(strconv.ParseBool),
	"strconv.Unquote":           accepts(strconv.Unquote),
	"regexp.MustCompile":        accepts(regexp.Compile),
	"encoding/hex.DecodeString": accepts(hex.DecodeString),

	"(*encoding/base64.Encoding).DecodeString": accepts(base64.StdEncoding.DecodeString),
	"(*encoding/base64.Encoding).Decode":       accepts(base64.RawURLEncoding.DecodeString),
	"(*encoding/base32.Encoding).DecodeString": accepts(base32.StdEncoding.DecodeString),
	"(*encoding/base32.Encoding).Decode":       accepts(base32.HexEncoding.DecodeString),
	"(*text/template.Template).Parse":          accepts(template.New("").Parse),

	"strconv.ParseUint":         func(s string) bool { return isOK(strconv.ParseUint(s, 10, 8)) },
	"strconv.ParseFloat":        func(s string) bool { return isOK(strconv.ParseFloat(s, 64)) },
	"(*math/big.Int).SetString": func(s string) bool { _, ok := new(big.Int).SetString(s, 10); return ok },
	"(*math/big.Rat).SetString": func(s string) bool { _, ok := new(big.Rat).SetString(s); return ok },
	"encoding/json.Valid":       func(s string) bool { return json.Valid([]byte(s)) },
	"encoding/csv.NewReader":    func(s string) bool { return isOK(csv.NewReader(strings.NewReader(s)).ReadAll()) },
	"encoding/pem.Decode":       func(s string) bool { b, _ := pem.Decode([]byte(s)); return b != nil },
	"path.Match":                func(s string) bool { return isOK(path.Match(s, "a")) },
	"mime.ParseMediaType":       func(s string) bool { _, _, err := mime.ParseMediaType(s); return err == nil },
	"fmt.Sscan":                 func(s string) bool { return isOK(fmt.Sscan(s, new(int))) },
}

func TestSamplesParse(t *testing.T) {
	checked := map[string]bool{}
	check := func(name, format string, parses func(string) bool) {
		c := constant{value: goconstant.MakeString(format)}
		_, texts := samplesFor(name, tuple{c, c})
		checked[fmt.Sprint(texts)] = true
		if len(slices.Compact(slices.Sorted(slices.Values(texts)))) < 3 {
			t.Errorf("%s %s has only the samples %q", name, format, texts)
		}
		for _, text := range texts {
			if !parses(text) {
				t.Errorf("%s %s refuses %q", name, format, text)
			}
		}
	}

	for name, parses := range realParsers {
		check(name, "", parses)
	}
	for _, layout := range []string{time.RFC3339Nano, time.RFC822, time.Kitchen, "02.01.2006", "Jan"} {
		check("time.Parse", layout, func(s string) bool { return isOK(time.Parse(layout, s)) })
	}
	const format = "v%02d%3d-%f%% %t %q %s"
	check("fmt.Sscanf", format, func(s string) bool {
		return isOK(fmt.Sscanf(s, format, new(int), new(int), new(float64), new(bool), new(string), new(string)))
	})

	for _, p := range parsers {
		if !checked[fmt.Sprint(p.samples)] {
			t.Errorf("no parser has checked the samples of %s", p.names)
		}
	}
}

func TestSamplesReachTheirFields(t *testing.T) {
	p := newTestProgram(t, `
		func number(s string) { strconv.Atoi(strings.ToLower(s)) }
		func (f *FSM) Apply(data []byte) {
			var c struct{ Name, Count string; Body []byte }
			json.Unmarshal(data, &c)
			store.Use(c.Name)
			number(c.Count)
			strconv.Atoi("1")
			base64.StdEncoding.DecodeString(string(c.Body))
		}`)

	var got [][]string
	for _, f := range p.Method(p.apply, p.params).Forms[0].Params.Fields[0].Shape.Fields[0].Shape.Fields {
		got = append(got, f.Shape.Samples)
	}
	if want := [][]string{nil, integers, base64Texts}; !reflect.DeepEqual(got, want) {
		t.Errorf("the fields have the samples %q, want %q", got, want)
	}
	if got := Samples(p.Code, []ast.Node{p.FuncDecl(p.apply)}); !reflect.DeepEqual(got, [][]string{base64Texts}) {
		t.Errorf("Apply itself has the samples %q, want those of base64", got)
	}
}
