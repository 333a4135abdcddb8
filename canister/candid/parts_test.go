package candid

import (
	"bytes"
	"fmt"
	"math/big"
	"slices"
	"testing"
)

func TestParts(t *testing.T) {
	data, err := Encode(`(300 : nat, record { 0 = vec { -1 : int8; 2 : int8 }; 1 = opt blob "ab" })`, nil)
	if err != nil {
		t.Fatal(err)
	}
	parts, err := Parts(nil, data)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, p := range parts {
		got = append(got, fmt.Sprintf("%s %x in %d", p.Type.Kind, data[p.Start:p.End], p.Parent))
	}
	want := []string{"nat ac02 in -1", "record 02ff0201026162 in -1", "vec 02ff02 in 1", "int8 ff in 2", "int8 02 in 2",
		"opt 01026162 in 1", "vec 026162 in 5"}
	if !slices.Equal(got, want) {
		t.Errorf("parts %q, want %q", got, want)
	}
	if header := Header([]*Type{parts[0].Type, parts[1].Type}); !bytes.Equal(header, data[:parts[0].Start]) {
		t.Errorf("header %x, want %x", header, data[:parts[0].Start])
	}
	for n := range len(data) {
		if _, err := Parts(nil, data[:n]); err == nil {
			t.Errorf("the first %d bytes are accepted", n)
		}
	}
}

func TestIntegersAgreeWithEncode(t *testing.T) {
	for kind, texts := range map[Kind][]string{Nat: {"0", "128", "18446744073709551616"}, Int: {"-65", "64"},
		Nat8: {"255"}, Int16: {"-32768"}, Nat32: {"4294967295"}, Int64: {"-1"}, Nat64: {"18446744073709551615"}} {
		for _, text := range texts {
			types := []*Type{{Kind: kind}}
			want, err := Encode("("+text+")", types)
			n, _ := new(big.Int).SetString(text, 10)
			if got := AppendInteger(Header(types), kind, n); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s as %s: %x, want %x (%v)", text, kind, got, want, err)
			}
			if back := Integer(kind, want[len(Header(types)):]); back.Cmp(n) != 0 {
				t.Errorf("%s as %s is read as %s", text, kind, back)
			}
		}
	}
}
