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
	part := func(letter string) string { return strings.Repeat(letter, keptPartBytes) }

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
		{name: "only framing", writes: []string{"=== RUN   TestA\n--- PA", "SS: TestA (0.00s)\n",
			"    --- PASS: TestA/b (0.00s)\nPASS\n"}},
		{name: "a line within framing", writes: []string{"=== RUN   TestA\n", "PASSWORD\n", "PASS\n"},
			want: "=== RUN   TestA\nPASSWORD\nPASS\n"},
		{name: "an unfinished line", writes: []string{"PASS\n", "a"}, want: "PASS\na"},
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

func TestOnlyOwnOutputAsksForAFolder(t *testing.T) {
	for text, asks := range map[string]bool{"PASS\n": false, "applied\nPASS\n": true} {
		l := &machineLog{}
		_, _ = io.WriteString(l, text)
		if note, err := l.Close(); err != nil || strings.Contains(note, "--out") != asks {
			t.Errorf("%q: got %q, %v", text, note, err)
		}
	}
}
