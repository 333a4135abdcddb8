package candid

import (
	_ "embed"
	"errors"
	"strings"
	"testing"
)

//go:embed testdata/coercion.txt
var coercions string

// TestCoercion decodes messages at other types than they were encoded with. testdata/coercion.txt has a case for each
// kind in the public test suite.
func TestCoercion(t *testing.T) {
	for line := range strings.Lines(coercions) {
		part := strings.Split(strings.TrimSpace(line), " | ")
		if part[0] == "" || part[0][0] == '#' {
			continue
		}
		if len(part) != 3 {
			t.Fatalf("%s: not three parts", line)
		}
		types, message, want := part[0], strings.TrimSpace(part[1]), strings.TrimSpace(part[2])
		d, err := Parse(`type Deep = opt Deep; type Tree = vec Tree; type Endless = record { Endless }; type Chain = opt record { n : int; next : Chain };
			service : { m : ` + types + ` -> () }`)
		if err != nil {
			t.Fatalf("%s: %v", types, err)
		}
		takes := append([]*Type{}, d.Methods["m"].Args...)
		var data []byte
		if bytes, ok := strings.CutPrefix(message, "bytes "); ok {
			data = []byte(newParser(bytes).quoted())
		} else {
			data, err = Encode(message, takes)
		}
		got := "refused"
		if err == nil {
			if text, err := DecodeAs(data, takes, nil); err == nil {
				got = text
			}
		}
		if got != want {
			t.Errorf("%s to %s is %s, want %s", message, types, got, want)
		}
	}
}

// TestImports: a .did file can import the types and the service of other files.
func TestImports(t *testing.T) {
	files := map[string]string{
		"types.did": `import "more.did"; type Pair = record { Key; nat };`,
		"more.did":  `type Key = text;`,
		"base.did":  `import "more.did"; service : { get : (Key) -> (nat) query }`,
		"class.did": `service : () -> { make : () -> () }`,
		"round.did": `import "round.did"; type R = nat;`,
	}
	read := func(name string) ([]byte, error) {
		text, found := files[name]
		if !found {
			return nil, errors.New("no such file")
		}
		return []byte(text), nil
	}
	d, err := ParseFile(`import "types.did"; import service "base.did"; import "round.did"; service : { put : (Pair, R) -> () }`, read)
	if err != nil || d.Methods["put"] == nil || d.Methods["get"] == nil || d.Methods["get"].Args[0].resolved().Kind != Text || d.Init != nil {
		t.Errorf("%+v, %v", d, err)
	}
	for text, want := range map[string]string{
		`import "nowhere.did";`:                                      `import "nowhere.did": no such file`,
		`import service "more.did";`:                                 "has no service",
		`import service "class.did";`:                                "takes arguments when it is installed",
		"import service \"base.did\";\nservice : { get : () -> () }": "line 1, column 8: the service that is imported has the method get too",
		`import "types.did"; type Key = nat;`:                        "type Key is defined twice",
	} {
		if _, err := ParseFile(text, read); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}
