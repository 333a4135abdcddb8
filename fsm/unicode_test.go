package fsm

import (
	"testing"
	"unicode"
)

// Some rejections quote a caller's text with %q, such as the name of a missing method. That verb escapes a rune unless
// Go's Unicode tables call it printable, so newer tables would change old outcomes.
func TestUnicodeTablesAreThoseOfTheRuleSets(t *testing.T) {
	if unicode.Version != "15.0.0" {
		t.Fatalf("this Go has Unicode %s: quote the texts of outcomes by the tables of 15.0.0 before you use it",
			unicode.Version)
	}
}
