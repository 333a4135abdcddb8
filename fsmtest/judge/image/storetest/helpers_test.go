package storetest

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

var rule = &image.Rule{Package: "github.com/lockstep-raft/lockstep/fsmtest/judge/image/storetest"}

// machine has its database first, so a walk meets that before the transaction.
type machine[DB, Tx any] struct {
	db DB
	tx Tx
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// read returns the image of a value, all of whose stores must be readable.
func read(t *testing.T, value any) *image.Image {
	t.Helper()
	m, s := rule.Read(value)
	if s.Store || s.Read == nil || s.Pending != nil {
		t.Fatalf("not all of %v was read: %+v", m, s)
	}
	return m
}

// wantKinds checks that two values differ only in a store, and in the given kinds, which spaces separate.
func wantKinds(t *testing.T, a, b any, want string) []image.Difference {
	t.Helper()
	found := image.Distinct(read(t, a), read(t, b))
	var kinds []string
	for _, d := range found {
		if !d.Stored {
			t.Errorf("%s differs outside the store: %v and %v", d.Path, d.Before, d.After)
		}
		kinds = append(kinds, d.Kind)
	}

	slices.Sort(kinds)
	if got := strings.Join(slices.Compact(kinds), " "); got != want {
		t.Fatalf("got %q, want %q: %+v", got, want, found)
	}
	return found
}

func wantEqual(t *testing.T, a, b any) {
	t.Helper()
	if found := image.Distinct(read(t, a), read(t, b)); found != nil {
		t.Fatalf("found %+v", found)
	}
}

// wantPending checks that writes in a type keep the database of a machine from being read.
func wantPending(t *testing.T, machine any, typeName string) {
	t.Helper()
	if m, s := rule.Read(machine); !m.Parts[0].Unread || !s.Store || !slices.Equal(s.Pending, []string{typeName}) {
		t.Fatalf("got %v and %+v, want writes pending in %s", m, s, typeName)
	}
}
