package cli

import "testing"

func TestQuoteArg(t *testing.T) {
	for word, want := range map[string]string{"my.wasm": "my.wasm", "inc ()": "'inc ()'", "it's": `'it'\''s'`} {
		if got := QuoteArg(word); got != want {
			t.Errorf("%s: got %s, want %s", word, got, want)
		}
	}
}
