package logfile

import (
	"bytes"
	"math"
	"math/rand/v2"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

const storedPath = "testdata/version1.txt"

var stored = &File{Problem: fsmlog.Snapshots,
	Name:   storedPath,
	Clock:  time.Date(2026, 3, 1, 12, 0, 0, 5, time.UTC),
	Places: &fsmlog.Places{Snapshot: 2, Persist: 3, Lagging: 1},
	Entries: []fsmlog.Entry{
		{Index: 3, Term: 2, Data: []byte(`{"Op":"set","Key":"ä # b"}`)},
		{Index: 4, Term: 2, Data: []byte("\x81\xa7Servers\x90"), IsConfiguration: true,
			AppendedAt: time.Date(2026, 3, 1, 12, 0, 1, 0, time.UTC)},
		{Index: math.MaxUint64, Extensions: []byte("trace"), Data: []byte{0, 0xff, 1}},
		{},
	}}

func storedText(t testing.TB) string {
	text, err := os.ReadFile(storedPath)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// inNewestVersion returns a stored file with the first line that Format writes.
func inNewestVersion(text []byte) []byte {
	_, lines, _ := bytes.Cut(text, []byte("\n"))
	return append([]byte("lockstep-log 4\n"), lines...)
}

func TestStoredLogsOfVersionsParse(t *testing.T) {
	for _, problem := range []fsmlog.Problem{fsmlog.Upgrades, fsmlog.Rollbacks} {
		f, err := ReadFile("testdata/version1-" + string(problem) + ".txt")
		if err != nil || f.Problem != problem || f.Places.Snapshot != 1 || len(f.Entries) != 2 {
			t.Errorf("%s: got %+v, %v", problem, f, err)
		}
	}
}

func TestStoredLogsParse(t *testing.T) {
	if got, err := ReadFile(storedPath); err != nil || !reflect.DeepEqual(got, stored) {
		t.Errorf("got %+v, %v", got, err)
	}
	want := inNewestVersion([]byte(storedText(t)))
	if got := stored.Format("Restore leaves values different from the original", nil); !bytes.Equal(got, want) {
		t.Errorf("the format has changed:\n%s", got)
	}

	text, _ := os.ReadFile("testdata/version2.txt")
	f, err := Parse("f", text)
	if err != nil || f.Entries[0].IsGenerated || !f.Entries[1].IsGenerated ||
		!bytes.Equal(f.Format("", nil), inNewestVersion(text)) {
		t.Errorf("version 2: got %+v, %v", f, err)
	}
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	text := storedText(t)
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}

	for name, variant := range map[string]string{
		"byte-order mark":  "\ufeff" + text,
		"UTF-16":           string(wide),
		"CRLF":             strings.ReplaceAll(text, "\n", "\r\n"),
		"no final newline": strings.TrimSuffix(text, "\n"),
		"blanks":           "\n" + strings.ReplaceAll(text, "\n", " \t\n\n  "),
		"other spaces":     strings.ReplaceAll(text, " term ", "\tterm\u00a0 "),
		"comments":         "# mine\n" + strings.ReplaceAll(text, "\n", " # mine\n"),
		"capitals":         strings.NewReplacer("command", "Command", "0x00ff", "0X00FF").Replace(text),
		"time zone":        strings.Replace(text, "12:00:01Z", "13:00:01+01:00", 1),
	} {
		if got, err := Parse(storedPath, []byte(variant)); err != nil || !reflect.DeepEqual(got, stored) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func TestErrorsNameTheLineAndTheCause(t *testing.T) {
	const head, old = firstLine + "\n", "lockstep-fuzz 1\n"
	for text, want := range map[string]string{
		"# nothing\n":                  "f: the file is empty",
		"command":                      "f:1: this is not a log",
		"lockstep-log 5":               `f:1: the file has version "5", and this program reads versions 1 to 4`,
		head + "problem races":         "f:2: this line needs a file of version 3",
		head + "command generated":     `f:2: "generated" marks only a command, in a file of version 2`,
		head + "batch 2":               `f:2: unknown line "batch"`,
		head + head:                    `f:2: line 1 has "lockstep-log" already`,
		head + "problem fuel":          `f:2: unknown problem "fuel"`,
		head + "problem traps too":     `f:2: unexpected "too"`,
		head + "clock 2026-03-01":      "f:2: invalid time",
		head + "places 1 1 1":          `f:2: want "places snapshot`,
		head + "places snapshot -1":    `f:2: invalid snapshot "-1"`,
		head + "command index 1,000":   "f:2: invalid index",
		head + "command term 1 term 1": `f:2: the entry has "term" twice`,
		head + "command `a`":           "f:2: unexpected",
		head + "command data":          "f:2: invalid data",
		head + "command data `a":       "f:2: invalid data",
		head + "command data “a”":      "f:2: invalid data",
		head + "command data 0xf":      "f:2: invalid data",

		head + "places snapshot 1 persist 2 lagging 0\ncommand": "f:2: a place lies beyond the log's 1 entry",
		head + strings.Repeat("command\n", maxEntries+1):        "f:1000002: the log has more than",

		old + "owner calls a.add (1)":                                            "does not call Apply",
		old + "owner calls a.apply (1, 2)":                                       "f:2: argument of a.apply",
		old + `owner calls a.apply times 2000000 (blob "")`:                      "more than 1000000 entries",
		old + "owner calls a.apply (blob \"\")\nowner calls b.apply (blob \"\")": "both a and b",
	} {
		if _, err := Parse("f", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80q: got %v, want %q", text, err, want)
		}
	}
}

func TestSequencesKeepTheirEntries(t *testing.T) {
	got, err := Parse("f", []byte(`lockstep-fuzz 3
option fail-on traps,snapshots
1 owner calls kv.apply (blob "a\ff")
2 user1 calls kv.get ("a", record { 5 })
3 wait 1h
4 owner calls kv.skip_to_index (9)
5 owner calls kv.apply times 2 with "a" from 1 at 0 (blob "b")
6 owner calls kv.skip_to_index (10)
7 owner calls kv.apply hex 4449444c016d7b01000163
`))
	want := &File{FromSequence: true, Problem: fsmlog.Traps, Name: "f", Clock: defaultClock,
		Entries: []fsmlog.Entry{
			{Index: 3, Term: 2, Data: []byte("a\xff")},
			{Index: 9, Term: 2, Data: []byte("b")},
			{Index: 10, Term: 2, Data: []byte("b")},
			{Index: 11, Term: 2, Data: []byte("c")},
		}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestAModuleRefusesALog(t *testing.T) {
	_, err := sequence.NewCodec(nil, nil).ReadFile(storedPath)
	if err == nil || !strings.Contains(err.Error(), "only cluster fuzz reads it") {
		t.Errorf("got %v", err)
	}
}

func TestFormattedLogsParseTheSame(t *testing.T) {
	pieces := []string{"a", "key", " ", "`", `"`, `\`, "#", "\n", "\r", "\t", "\x00", "\xff", "ä", "\ufeff", "\ufffd",
		"\u202e", "\u00a0", "\ncommand"}
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		generate := func() (data []byte) {
			for range r.IntN(6) {
				data = append(data, pieces[r.IntN(len(pieces))]...)
			}
			return data
		}

		want := &File{Name: "f", Clock: time.Unix(0, r.Int64()).UTC()}
		for range r.IntN(5) {
			want.Entries = append(want.Entries, fsmlog.Entry{Index: r.Uint64(), Term: r.Uint64N(3), Data: generate(),
				Extensions: generate(), IsConfiguration: r.IntN(4) == 0})
		}

		text := want.Format(string(generate()), func(data []byte) string { return string(data) })
		if got, err := Parse("f", text); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: got %+v, %v from:\n%s", seed, got, err, text)
		}
		if bytes.ContainsAny(text, "\r\t\x00\u202e") {
			t.Fatalf("seed %d: the file has control codes: %q", seed, text)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(storedText(f)))
	f.Add([]byte("lockstep-fuzz 1\nowner calls a.skip_to_index (7)\nowner calls a.apply (blob \"a\")"))
	f.Add([]byte("lockstep-log 2\ncommand generated data `a`"))
	f.Add([]byte("lockstep-log 3\nplaces snapshot 0 persist 0 lagging 0\nfault kill in start at write 1 torn"))
	f.Fuzz(func(t *testing.T, text []byte) {
		first, err := Parse("f", text)
		if err != nil {
			return
		}

		formatted := first.Format("", nil)
		if second, err := Parse("f", formatted); err != nil || !bytes.Equal(second.Format("", nil), formatted) {
			t.Errorf("%v from:\n%s", err, formatted)
		}
	})
}
