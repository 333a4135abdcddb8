package record

import (
	"slices"
	"strings"
	"testing"
)

const (
	popFrame = "at q.go:17 in q.(*Q).Pop"
	popStack = "goroutine 7 [running]:\na.org/q.(*Q).Pop()\n\ta.org/q/q.go:17 +0x8"
)

func TestATrapsTextIsVerbatim(t *testing.T) {
	const explicit, printed = "canister trapped: ", "unreachable; standard error: "
	p := &program{packages: []string{"a.org/q"}}
	expect := func(trap, wantText string, wantFrames ...string) {
		t.Helper()
		if text, frames := p.splitTrap(trap); text != wantText || !slices.Equal(frames, wantFrames) {
			t.Errorf("%q: got %q and %q", trap, text, frames)
		}
	}

	for _, own := range []string{
		"bad rule, at rules.go:12, of tenant x",
		"bad rule, at rules.go:12",
		"bad rule, at rules.go:12 in tenant.x",
		"bad rule, at q.go:3 in q.New, twice",
		"recovered panic: empty",
		"recovered\npanic: empty\n\n" + popStack,
		"git failed; standard error: none",
	} {
		expect(explicit+"panic: "+own+", "+popFrame, "panic: "+own, popFrame)
		expect(explicit+"New: "+own, explicit+"New: "+own)

		exit := printed + own + "\nos.Exit was called"
		expect(exit+", "+popFrame+exitEnd, exit+exitEnd, popFrame)

		// The program logs its text, and then another goroutine panics with it.
		indented := "panic: " + strings.ReplaceAll(own, "\n", "\n\t")
		expect(printed+own+"\n"+indented+"\n\n"+popStack, indented, popFrame)
	}

	expect(explicit+"blocked, "+popFrame+blockedEnd, explicit+"blocked"+blockedEnd, popFrame)
	expect(explicit+"panic: of 0.4.0, at q.go:17, at q.go:9", "panic: of 0.4.0", "at q.go:17", "at q.go:9")
	expect(printed+"cause\nfatal error: full\n\n"+popStack, printed+"cause\nfatal error: full", popFrame)
}

func TestALoggedStackStaysInTheLog(t *testing.T) {
	const own = "panic: recovered\n" + popStack
	p := &program{packages: []string{"a.org/q"}}
	log, frames := p.splitLog([]string{own, "trapped in canister_update pop: canister trapped: panic: empty"})
	if strings.Join(log, "\n") != own || frames != nil {
		t.Errorf("got the log %q and the frames %q", log, frames)
	}
}
