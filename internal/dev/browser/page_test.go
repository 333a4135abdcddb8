package browser

import "testing"

func TestAwaitSeesALaterValue(t *testing.T) {
	page := Open(t)
	page.Evaluate(`var state = "early"; setTimeout(() => state = "late", 200)`)
	page.Await(`state`, "late")
	if got := page.Evaluate(`state.length`); got != "4" {
		t.Errorf("the length is %s, want 4", got)
	}
}
