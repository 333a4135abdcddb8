package candid

import "testing"

func TestCandidMayBeginWithAComment(t *testing.T) {
	for text, want := range map[string]bool{"(5)": true, " \n(5)": true, "/* a /* b */ ( */ (5)": true, "// five\n(5)": true, "// five\r(5)": true, "// (5)": false, "/* (5)": false, "five": false, "": false} {
		if got := IsText(text); got != want {
			t.Errorf("%q: %v", text, got)
		}
	}
}
