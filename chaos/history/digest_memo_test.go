package history

import (
	"slices"
	"testing"
)

// TestDigestOfLargeParts changes each part of a remembered input, in the caller's own buffer.
func TestDigestOfLargeParts(t *testing.T) {
	kind, a, b := byte(1), make([]byte, largeInput), make([]byte, 10)
	for _, step := range []struct {
		name   string
		change func()
	}{
		{"first use", func() {}},
		{"kind", func() { kind++ }},
		{"end of a", func() { a[len(a)-1]++ }},
		{"end of b", func() { b[len(b)-1]++ }},
		{"shorter b", func() { b = b[:len(b)-1] }},
		{"longer a", func() { a = append(a, 7) }},
	} {
		step.change()
		want := DigestOf(slices.Concat([]byte{kind}, a, b))
		if got := DigestOfParts(kind, a, b); got != want {
			t.Errorf("%s: digest %v, want %v", step.name, got, want)
		}

		var again Digest
		copies := testing.AllocsPerRun(10, func() { again = DigestOfParts(kind, a, b) })
		if again != want || copies != 0 {
			t.Errorf("%s, repeated: digest %v after %v allocations, want %v after none", step.name, again, copies, want)
		}
	}
}
