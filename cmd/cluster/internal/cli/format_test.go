package cli

import "testing"

func TestQuoteArg(t *testing.T) {
	for word, want := range map[string]string{
		"my.wasm": "my.wasm", "inc ()": "'inc ()'", "it's": `'it'\''s'`, "größe": "größe",
		"a\x1b[2J'\\b": `$'a\033[2J\'\\b'`, "\u009b1\xff": `$'\302\2331\377'`,
	} {
		if got := QuoteArg(word); got != want {
			t.Errorf("%s: got %s, want %s", word, got, want)
		}
	}
}
