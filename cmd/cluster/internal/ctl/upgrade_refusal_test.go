package ctl

import (
	"strings"
	"testing"
)

func TestUpgradeRefusalLines(t *testing.T) {
	const refusal = "the state cannot be kept: T.a holds data; T.b holds data. To keep the data, add this code: " +
		"//lockstep:migrate 1; func (u *U) migrate(old *struct { c int; d int }) error { panic(0) }; " +
		"//lockstep:migrate 1; func (t *T) migrate(old *v1) error { panic(0) }; " +
		"type v1 struct { a int; b jobV1 }; type jobV1 struct { id int }. To discard that data for good, drop it"
	const want = `the state cannot be kept: T.a holds data; T.b holds data.
  To keep the data, add this code:
    //lockstep:migrate 1
    func (u *U) migrate(old *struct { c int; d int }) error { panic(0) }
    //lockstep:migrate 1
    func (t *T) migrate(old *v1) error { panic(0) }
    type v1 struct { a int; b jobV1 }
    type jobV1 struct { id int }
  To discard that data for good, drop it`
	if got := UpgradeRefusalLines(refusal); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	long := UpgradeRefusalLines("the state cannot be kept: " + strings.Repeat("T.a holds data; ", 100))
	if lines := strings.Count(long, "\n"); lines != 100 {
		t.Errorf("100 reasons take %d lines", lines)
	}
	if other := "panic: a; type b"; UpgradeRefusalLines(other) != other {
		t.Error("another trap is broken into lines")
	}
}
