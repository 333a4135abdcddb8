package fsmcmd

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMachineLogKeepsBothEnds(t *testing.T) {
	out := filepath.Join(t.TempDir(), "new")
	path := filepath.Join(out, logName)
	part := func(letter string) string { return strings.Repeat(letter, logPart) }

	for _, tc := range []struct {
		name   string
		writes []string
		want   string
	}{
		{name: "control codes", writes: []string{"a\x1b[2J", "b\n"}, want: `a\x1b[2Jb` + "\n"},
		{name: "all fits", writes: []string{"a", part("b"), part("c")[1:]}, want: "a" + part("b") + part("c")[1:]},
		{name: "too much", writes: []string{part("a") + "x", part("x"), part("x") + "b", part("b")[1:]},
			want: part("a") + "\n… 2,097,153 bytes left out …\n" + part("b")},
		{name: "no output removes the earlier file"},
	} {
		l, err := newMachineLog(out)
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range tc.writes {
			_, _ = io.WriteString(l, text)
		}

		note, err := l.Close()
		got, missing := os.ReadFile(path)
		if err != nil || string(got) != tc.want || strings.Contains(note, path) != (missing == nil) {
			t.Errorf("%s: got %d bytes, want %d; note %q, error %v", tc.name, len(got), len(tc.want), note, err)
		}
	}
}
