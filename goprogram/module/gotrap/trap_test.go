package gotrap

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
	p := Packages{"a.org/q"}
	expect := func(trap, wantText string, wantFrames ...string) {
		t.Helper()
		if text, frames := p.SplitTrap(trap); text != wantText || !slices.Equal(frames, wantFrames) {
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
	p := Packages{"a.org/q"}
	log, frames := p.SplitLog([]string{own, "trapped in canister_update pop: canister trapped: panic: empty"})
	if strings.Join(log, "\n") != own || frames != nil {
		t.Errorf("got the log %q and the frames %q", log, frames)
	}
}

func TestAPanicHasOnlyTheUsersFrames(t *testing.T) {
	const trace = "panic: empty\n\ngoroutine 7 [running]:\nruntime.gopanic({0x1})\n\truntime/panic.go:9 +0x1\n" +
		"a.org/q.(*Q).Pop.func1()\n\ta.org/q/q.go:17 +0x8\na.org/q/lockstep_main/guest.run(0x1)\n\ta.org/q/run.go:3\n" +
		"created by a.org/q.(*Q).Pop in goroutine 1\n\ta.org/q/q.go:16 +0x9"
	want := []string{"at q.go:17 in q.(*Q).Pop.func1", "at q.go:16 in q.(*Q).Pop"}
	p := Packages{"a.org/q"}

	for _, trap := range []string{"canister trapped: panic: empty, " + strings.Join(want, ", "),
		"unreachable; standard error: " + trace} {
		if text, frames := p.SplitTrap(trap); text != "panic: empty" || !slices.Equal(frames, want) {
			t.Errorf("%q: got %q and %q", trap, text, frames)
		}
	}

	log, frames := p.SplitLog([]string{"own\n", trace, "trapped in canister_update pop: unreachable\nat runtime.abort"})
	if !slices.Equal(log, []string{"own"}) || !slices.Equal(frames, want) {
		t.Errorf("got the log %q and the frames %q", log, frames)
	}
}
