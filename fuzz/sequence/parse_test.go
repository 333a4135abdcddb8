package sequence

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestErrorsNameTheLine(t *testing.T) {
	c := testCodec(t)
	for line, want := range map[string]string{
		"dance":                   `unknown step "dance"`,
		"option fast":             `unknown option "fast"`,
		"option fail-on dust":     `unknown name "dust"`,
		"option self-calls off":   `unexpected "off" at the end of the line`,
		"0 rest":                  `invalid label "0"`,
		"1 rest":                  "two steps have the label 1",
		"rest now":                `unexpected "now" at the end of the line`,
		"wait -1s":                `invalid time "-1s"`,
		"wait 5":                  `invalid time "5"`,
		"stop other":              `there is no canister "other": want one of app, my.app`,
		"upgrade aaaaa-aa":        `unless you write --module NAME=PATH`,
		"stop app queue-full 1":   `unexpected "queue-full" in a step "stop"`,
		"run app.ping":            `want "of LABEL"`,
		"2 run app.ping of 2":     `want "of LABEL"`,
		"drop app.ping of 1 trap": `unexpected "trap" in a step "drop"`,

		"run app.ping of 1 number 0":  `invalid number "0"`,
		"run app.ping of 1 answer 2":  `unexpected "answer"`,
		"return app.ping of 1 seed 1": `unexpected "seed"`,

		"bob calls app.ping":                  `unknown user "bob"`,
		"user1 calls ping":                    "want CANISTER.METHOD",
		`user1 calls app."ping`:               "invalid quoted method",
		"user1 calls 2vxsx-fae.ping":          `there is no canister "2vxsx-fae"`,
		"user1 calls app.pong":                `module app does not export the method "pong"`,
		"user1 calls app.ping times 10000001": `invalid count "10000001"`,
		"user1 calls app.ping hex 1":          "argument of app.ping",
		"user1 calls app.put (256)":           "argument of app.put",
		"user1 calls app.ping cycles 1":       "only a canister can attach cycles",
		"outsider calls app.ping cycles -1":   `invalid cycles "-1"`,

		"outsider calls app.ping cycles 1":         `this step needs the first line "lockstep-fuzz 2"`,
		"user1 calls app.ping with 1 from 1 at 0":  `this step needs the first line "lockstep-fuzz 3"`,
		"user1 calls app.ping with 1 from 2 at 0":  "no earlier step has the label 2",
		"user1 calls app.ping with id from 1 at 0": `want "with VALUE from LABEL at PATH"`,
		"user1 calls app.ping with 1 from 1":       `want "with VALUE from LABEL at PATH"`,
		"user1 calls app.ping with 1 from 1 at 0.": `invalid part "" of a path`,
	} {
		// Comments and empty lines count too.
		file := "lockstep-fuzz 1\n# A comment.\n\n1 user1 calls app.ping\n" + line + "\nrest\n"
		_, err := c.Parse("bug.txt", []byte(file))
		if err == nil || !strings.HasPrefix(err.Error(), "bug.txt:5: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want line 5 and %q", line, err, want)
		}
	}
}

func TestOtherFilesAreRefused(t *testing.T) {
	c := testCodec(t)
	newer := formatVersion + 1
	for file, want := range map[string]string{
		"":                           "f: the file is empty",
		"# Only a comment.\n":        "f: the file is empty",
		"\nrest":                     "f:2: this is not a sequence of cluster fuzz",
		"lockstep-fuzz":              `f:1: the file has version ""`,
		"lockstep-fuzz 0":            `f:1: the file has version "0"`,
		"lockstep-fuzz 1 rest":       `f:1: unexpected "rest"`,
		"lockstep-fuzz 1\n# caf\xe9": "f: line 2 is not UTF-8 text",

		fmt.Sprintf("lockstep-fuzz %d\nrest", newer): fmt.Sprintf(
			`f:1: the file has version "%d", and this program reads versions 1 to %d`, newer, formatVersion),
	} {
		if _, err := c.Parse("f", []byte(file)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", file, err, want)
		}
	}
}

// savedAs returns a text as various editors save it.
func savedAs(text string) map[string]string {
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	wide := func(order binary.AppendByteOrder) (file []byte) {
		for _, unit := range utf16.Encode([]rune("\ufeff" + windows)) {
			file = order.AppendUint16(file, unit)
		}
		return file
	}
	return map[string]string{
		"CRLF":                 windows,
		"byte-order mark":      "\ufeff" + windows,
		"UTF-16 little endian": string(wide(binary.LittleEndian)),
		"UTF-16 big endian":    string(wide(binary.BigEndian)),
		"no last newline":      strings.TrimSuffix(text, "\n"),
		"indented and spaced":  "\n# A comment.\n" + strings.ReplaceAll(text, "\n", " \t\n\n\t "),
	}
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	c := testCodec(t)
	for _, text := range formatted {
		for name, file := range savedAs(text) {
			s, err := c.Parse(name, []byte(file))
			check(t, err)
			if got, want := string(c.Format(s, nil)), inNewestVersion(text); got != want {
				t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
			}
		}
	}
}

func TestLinesAsPeopleTypeThem(t *testing.T) {
	c := testCodec(t)
	for typed, want := range map[string]string{
		"user1 calls app.ping":            "1 user1 calls app.ping ()",
		"User1\tCalls  app.put(0x10)":     "1 user1 calls app.put (16)",
		`2vxsx-fae calls app."ping"`:      "1 anonymous calls app.ping ()",
		"user1 calls app.ping hex00FF":    "1 user1 calls app.ping hex 00ff",
		"WAIT 90s":                        "1 wait 1m30s",
		"user1 calls app.put (1 : nat8) ": "1 user1 calls app.put (1)",
	} {
		s, err := c.Parse("f", []byte("lockstep-fuzz 1\n"+typed))
		check(t, err)
		if got := c.Lines(Renumbered(s.Steps)); !slices.Equal(got, []string{want}) {
			t.Errorf("%q is read as %q, want %q", typed, got, want)
		}
	}
}

// A corrupt file is refused with its name, or has steps that can be saved again. It never causes a panic.
func TestCorruptFiles(t *testing.T) {
	c := testCodec(t)
	random := rand.New(rand.NewPCG(1, 0))
	accepted := 0
	for range 3000 {
		// A few bytes are replaced by some from elsewhere in the file, or by any one byte.
		file := []byte(formatted[random.IntN(len(formatted))])
		at, from := random.IntN(len(file)), random.IntN(len(file))
		insert := file[from:min(len(file), from+random.IntN(12))]
		if random.IntN(4) == 0 {
			insert = []byte{byte(random.Uint32())}
		}
		file = slices.Concat(file[:at], insert, file[min(len(file), at+random.IntN(12)):])

		s, err := c.Parse("f", file)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "f:") {
				t.Fatalf("%q: the error lacks the file's name: %v", file, err)
			}
			continue
		}

		accepted++
		s.Steps = Renumbered(s.Steps)
		if again, err := c.Parse("f", c.Format(s, nil)); err != nil || !equalSteps(again.Steps, s.Steps) {
			t.Fatalf("%q is accepted, but does not survive formatting: %v", file, err)
		}
	}
	if accepted < 30 {
		t.Errorf("only %d files were accepted", accepted)
	}
}
