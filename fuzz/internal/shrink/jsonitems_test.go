package shrink

import "testing"

func TestWithoutItem(t *testing.T) {
	const arg = `[{"a":[1 , 2], "b,":{}}, 1e999] `
	for n, want := range []string{`[{ "b,":{}}, 1e999] `, `[{"a":[ 2], "b,":{}}, 1e999] `,
		`[{"a":[1], "b,":{}}, 1e999] `, `[{"a":[1 , 2]}, 1e999] `, ""} {
		if got := string(withoutItem([]byte(arg), n)); got != want {
			t.Errorf("without item %d: got %q, want %q", n, got, want)
		}
	}
	if got := withoutItem([]byte(`[[1,`), 0); got != nil {
		t.Errorf("invalid JSON gives %q", got)
	}
}
