package runner

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

func TestArrange(t *testing.T) {
	in := func(paths ...string) (findings []accept.Finding) {
		for _, path := range paths {
			findings = append(findings, accept.In(accept.Clock, path))
		}
		return findings
	}

	// Want has the subjects that remain, each with its number of directives in stars.
	for _, c := range []struct {
		name, want string
		failures   []*Failure
	}{
		{name: "order", want: "given* generated* latent*", failures: []*Failure{
			{Subject: "latent", Findings: in("a"), Field: &Field{}},
			{Subject: "generated", Findings: in("b"), Generated: []int{1}},
			{Subject: "given", Findings: in("c")}}},
		{name: "one line reaches two fields", want: "a**", failures: []*Failure{
			{Subject: "a", Findings: in("a"), Cause: "f.go:1"}, {Subject: "b", Findings: in("b"), Cause: "f.go:1"}}},
		{name: "two lines reach one field", want: "a* b*", failures: []*Failure{
			{Subject: "a", Findings: in("a"), Cause: "f.go:1"}, {Subject: "b", Findings: in("a"), Cause: "f.go:2"}}},
		{name: "a getter shows a field", want: "a**", failures: []*Failure{
			{Subject: "a", Findings: in("a")}, {Subject: "Get", Findings: in("a", "Get"), Suspects: in("a")}}},
		{name: "both engines", want: "a*", failures: []*Failure{
			{Subject: "a", Findings: in("a")}, {Subject: "b", Findings: in("a"), Key: "native"}}},
		{name: "two replayed files", want: "a* b*", failures: []*Failure{
			{Subject: "a", Findings: in("a"), File: "1"}, {Subject: "b", Findings: in("a"), File: "2"}}},
		{name: "a whole database", want: "a*", failures: []*Failure{{Subject: "a",
			Findings: accept.Union(in("a", "db"),
				accept.Finding{Check: accept.Clock, Subject: "db", HidesDatabase: true})}}},
		{name: "no machine", want: "a b", failures: []*Failure{{Subject: "a"}, {Subject: "b"}}},
	} {
		r := &Result{Violations: c.failures}
		r.Arrange()

		var got []string
		for _, v := range r.Violations {
			got = append(got, v.Subject+strings.Repeat("*", len(v.Accept)))
		}
		if !slices.Equal(got, strings.Fields(c.want)) {
			t.Errorf("%s: got %v, want %s", c.name, got, c.want)
		}
	}
}

func TestOnlyACompleteSearchNamesStaleDirectives(t *testing.T) {
	used := accept.Directive{Finding: accept.In(accept.Clock, "a")}
	set := accept.NewSet([]accept.Directive{used, {Finding: accept.In(accept.Clock, "gone"), Place: "f.go:3"}})
	set.Accepts(used.Finding)

	const count = "held. //lockstep:accept: 1 of 2 directives used"
	for complete, want := range map[bool]string{false: count, true: count + `; nothing matches "clock: gone" (f.go:3)`} {
		r := &Result{Verdict: verdict.Held, Clauses: Say("held"), Accepted: []*accept.Set{nil, set}}
		if r.CountAccepted(complete); r.Headline().String() != want {
			t.Errorf("got %s, want %s", r.Headline(), want)
		}
	}

	r := &Result{Verdict: verdict.Held, Accepted: []*accept.Set{set}}
	r.AddUntried("batches were not tried")
	if got := r.CountAccepted(true); strings.Contains(got, "nothing matches") {
		t.Errorf("without the native judge: %s", got)
	}
}

func TestAPanicIsNamedAfterTheUsersInnermostFunction(t *testing.T) {
	a := &App{names: metadata.Names{Methods: map[string]string{"apply": "Apply"}},
		ownPackages: []string{"example.com/app"}}
	const frames = ", at list.go:9 in list.(*List).Pop, at a.go:7 in app.park.func1, at a.go:3 in app.(*Fleet).Apply"

	for text, want := range map[string]string{
		"canister trapped: panic: runtime error: index out of range" + frames: "panic: park at a.go:7",
		"canister trapped: panic: no van" + frames:                            "panic: park at a.go:7 a.go:3",
		"canister trapped: blocked: it waits" + frames + ": no other message": "failure: Apply at a.go:7 a.go:3",
	} {
		if f, cause := a.trapFinding(&Method{Export: "apply"}, text); f.String()+" at "+cause != want {
			t.Errorf("%s: got %v at %s, want %s", text, f, cause, want)
		}
	}
}
