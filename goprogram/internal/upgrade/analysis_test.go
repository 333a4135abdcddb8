package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// analyzeSamples runs both steps of the analysis.
func analyzeSamples(t *testing.T, packages ...sample) (_ *Findings, diagnostics []string) {
	t.Helper()
	f := newFixture(t, packages...)
	found, err := CheckState(f.Source, f.program()).Finish()
	if err != nil {
		t.Fatal(err)
	}
	return found, f.diagnostics
}

func TestFindingsAndOrderOfWarnings(t *testing.T) {
	found, diagnostics := analyzeSamples(t,
		sample{"time", "package time; func Tick(int) chan int { return nil }"},
		sample{"log", "package log; func SetPrefix(string) {}"},
		sample{"example.com/db.v2", `package db
			import "time"
			var Missing error
			var opened, unused int
			func Open() { opened++; go func() { <-time.Tick(1) }() }`},
		sample{"m", `package app
			import ("example.com/db.v2"; "log")
			func New() *T { db.Open(); return nil }
			func (t *T) Put() error { log.SetPrefix(""); calls++; return db.Missing }
			var calls int
			type T struct{ address uintptr; value any }`})

	wanted := []string{
		"warning: the data of the field address will survive no upgrade",
		"warning: the package variable calls may change here",
		"warning: an upgrade will fail, since app.T.Put calls log.SetPrefix",
		"warning: example.com/db.v2.Open starts a library's goroutine",
	}
	if !slices.EqualFunc(diagnostics, wanted, strings.HasPrefix) {
		t.Errorf("got the diagnostics %q, want %q", diagnostics, wanted)
	}
	if !found.HasInterfaces || len(found.Hazards) != 1 || found.Hazards[0].Name != "app.T.Put" {
		t.Errorf("HasInterfaces is %t, and the hazards are %v", found.HasInterfaces, found.Hazards)
	}

	var got []string
	for _, v := range slices.Concat(found.Variables, found.Libraries, found.Imported) {
		got = append(got, fmt.Sprint(v.Name, " as ", v.Symbol(), ", ignored: ", v.Ignored))
	}
	want := []string{
		"app.calls as m.calls, ignored: false",
		"example.com/db.v2.opened as example.com/db%2ev2.opened, ignored: false",
		"example.com/db.v2.Missing as example.com/db%2ev2.Missing, ignored: true",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the variables %q, want %q", got, want)
	}
}

// An upgrade trusts equal hashes, and may refuse different ones. So they must follow the code that New runs, and only
// that.
func TestInitializerFollowsTheCodeOfNew(t *testing.T) {
	const original = `package app
		type T struct{ n int }
		func New() *T { return &T{n: limit()} }
		func limit() int { return 10 }
		func (t *T) Put() { t.n += 2 }`
	hashOf := func(text string) string {
		found, _ := analyzeSamples(t, sample{"m", text})
		return found.Config.Initializer
	}

	for _, c := range []struct {
		name, old, edited string
		differs           bool
	}{
		{name: "comment and layout", old: "return 10", edited: "\n// ten\nreturn 10\n"},
		{name: "method", old: "+= 2", edited: "+= 3"},
		{name: "function that New calls", old: "return 10", edited: "return 11", differs: true},
	} {
		if differs := hashOf(strings.Replace(original, c.old, c.edited, 1)) != hashOf(original); differs != c.differs {
			t.Errorf("after an edit of the %s, the hash differs: %t, want %t", c.name, differs, c.differs)
		}
	}
}
