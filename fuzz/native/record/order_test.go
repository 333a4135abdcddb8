package record

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

func TestLikeliestTestsComeFirst(t *testing.T) {
	files := map[string][]byte{
		"/p/api_test.go": []byte("package p\nfunc TestA() {}\nfunc TestB() { put() }"),
		"/p/fsm_test.go": []byte("package p\nfunc TestC() {}\nfunc TestD() { put() }\nfunc put() { put(); m.Apply(nil) }"),
	}
	b := &Binary{Tests: []string{"TestA", "TestB", "TestC", "TestD"}, taps: &Taps{Methods: []Tap{{File: "/p/fsm.go"}}},
		source: &testSource{build: gobuild.TestBuild{Files: files}, paths: []string{"/p/api_test.go", "/p/fsm_test.go"}}}

	if got, want := b.likeliestFirst(), []string{"TestD", "TestB", "TestC", "TestA"}; !slices.Equal(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}
