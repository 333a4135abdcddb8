package main

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// pageStep is a block of code in a page of the manual, with the sample of output that the page shows for it.
type pageStep struct {
	language string
	code     string // empty for a sample that does not directly follow its command
	sample   string
}

var (
	// fencedBlock matches a block, with its language and its text.
	fencedBlock = regexp.MustCompile("(?ms)^```(\\S*)\n(.*?)^```\n")
	// prompt matches a command in a console block.
	prompt = regexp.MustCompile(`(?m)^\$ (.*\n)`)
)

// parsePage returns the steps of a page. A block without a language is a sample, and so is the text below each prompt
// of a console block.
func parsePage(page string) []pageStep {
	var steps []pageStep
	previousEnd := 0
	for _, at := range fencedBlock.FindAllStringSubmatchIndex(page, -1) {
		language, text := page[at[2]:at[3]], page[at[4]:at[5]]
		adjacent := page[previousEnd:at[0]] == "\n"
		followsCommand := adjacent && len(steps) > 0 && steps[len(steps)-1].language == "sh"
		previousEnd = at[1]

		switch {
		case language == "console":
			samples := prompt.Split(text, -1)[1:]
			for i, command := range prompt.FindAllStringSubmatch(text, -1) {
				steps = append(steps, pageStep{language: "sh", code: command[1], sample: samples[i]})
			}
		case language != "":
			steps = append(steps, pageStep{language: language, code: text})
		case followsCommand:
			steps[len(steps)-1].sample = text
		default:
			steps = append(steps, pageStep{language: "sh", sample: text})
		}
	}
	return steps
}

// varyingFigures matches the parts of an output that differ between runs, or between builds of Lockstep. The values in
// shrunk calls are not among them, since the pages explain those.
var varyingFigures = anyPhrase(
	// Measured times, which reach minutes on a busy machine, and the times of a simulation.
	`\d+\.\d+m?s\b|\d+ms\b|\d+m \d+s\b|in \d+\.\d s\b`,
	// A date, with the round that precedes it in a list of calls.
	`(\b\d+ )?\d{4}-\d\d-\d\dT[\d:.]+Z`,
	// Ports, hashes, sizes and temporary names.
	`127\.0\.0\.1:\d+|\b[0-9a-f]{64}\b|\d+ [KM]iB|noraft-[0-9a-f]+|\S*/clustertest-\d+|\d{12}-[0-9a-f]{8}`,
	// The course of a run before it was shrunk.
	` \(shrunk from \d+\)|"key\d+"|\d+ with an unknown`,
	// Stale queries that reach a wiped replica before its program does. A verdict counts them only if there are any.
	` \(\d+ refused\)`,
	// The choice of a replica or a client.
	`nodes=\d|(of|:) n\d\b|client \d`,
	// The position with which go test begins a message. A page may leave it out.
	`\w+_test\.go:\d+: `,
	// Either twin may pay the odd cent to either worker.
	`\["[a-z]"\]: (0 on one replica, 1|1 on one replica, 0) on another`,
)

// varyingCounts matches the phrases in which only the numbers differ. A zero must stay a zero, since "0 checks held"
// says something else.
var varyingCounts = anyPhrase(
	`[Ss]hrunk from \d+|in \d+ runs|round \d+|10s, seed \d+`,
	`\d[\d,]* (rounds|calls were|checks|errors)|\d+ of \d+ faults|(Balance|Deposit|Transfer) \d+ of \d+`,
)

// anyPhrase returns an expression that matches any of the patterns, also if a line ends in the place of a space.
func anyPhrase(patterns ...string) *regexp.Regexp {
	return regexp.MustCompile(strings.ReplaceAll(strings.Join(patterns, "|"), " ", `\s`))
}

// shrunkName matches a string that shrinking has simplified, or the name of an example's client.
var shrunkName = regexp.MustCompile(`"([a-z]|alice|bob|carol)"`)

// showsSample reports whether whole lines of the output are the sample. Indentation, the places at which lines wrap and
// varying figures do not count, and two names may have swapped their roles. "…" stands for any text within a line. At
// the end of a line, it may also stand for further lines.
func showsSample(output, sample string) bool {
	wildcards := strings.NewReplacer("…\n", `(?s:.*)^`, "…", `.*`, " ", `\s`, "\n", `\s`)
	pattern := regexp.MustCompile(`(?m)\A` + wildcards.Replace(regexp.QuoteMeta(numberNames(stableText(sample)))) + `^`)

	// Names are numbered from where the sample begins, so try each line.
	for rest := stableText(output); rest != ""; _, rest, _ = strings.Cut(rest, "\n") {
		if pattern.MatchString(numberNames(rest)) {
			return true
		}
	}
	return false
}

var positiveNumber = regexp.MustCompile(`[1-9]\d*(,\d{3})*`)

// stableText returns the lines that are not empty, with single spaces and without varying figures.
func stableText(text string) string {
	var lines strings.Builder
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 0 {
			lines.WriteString(strings.Join(words, " ") + "\n")
		}
	}

	text = varyingFigures.ReplaceAllString(lines.String(), "")
	return varyingCounts.ReplaceAllStringFunc(text, func(phrase string) string {
		return positiveNumber.ReplaceAllString(phrase, "N")
	})
}

// numberNames replaces each shrunkName by its number in order of appearance.
func numberNames(text string) string {
	var seen []string
	return shrunkName.ReplaceAllStringFunc(text, func(name string) string {
		if !slices.Contains(seen, name) {
			seen = append(seen, name)
		}
		return "#" + strconv.Itoa(slices.Index(seen, name))
	})
}

func TestParsePage(t *testing.T) {
	page := strings.ReplaceAll("~sh\none\n~\n\n~\n1\n~\n\n~sh\ntwo\n~\n\nText.\n\n~\n2\n~\n\n~console\n$ three\n$ four\n4\n~\n",
		"~", "```")
	want := []pageStep{
		{language: "sh", code: "one\n", sample: "1\n"},
		{language: "sh", code: "two\n"},
		{language: "sh", sample: "2\n"},
		{language: "sh", code: "three\n"},
		{language: "sh", code: "four\n", sample: "4\n"},
	}
	if got := parsePage(page); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestShowsSample(t *testing.T) {
	const output = `found "c"
VIOLATION: after 2 steps (shrunk from 14)
  1  Pay("a", "b", 10) → ok
  2  Close("a") → 20
took 1m 5s; 18
  checks held
`
	for _, tc := range []struct {
		name, sample string
		want         bool
	}{
		{name: "other line breaks", sample: "VIOLATION: after\n  2 steps\n", want: true},
		{name: "other figures", sample: "VIOLATION: after 2 steps (shrunk from 9)\n…\ntook 20.1s; 9 checks held",
			want: true},
		{name: "swapped names", sample: `1 Pay("b", "a", 10) → ok 2 Close("b") → 20`, want: true},
		{name: "omitted start and end", sample: "…\n… Pay(…) → …\n", want: true},

		{name: "another number of steps", sample: "VIOLATION: after 3 steps"},
		{name: "another argument", sample: `1 Pay("a", "b", 1) → ok`},
		{name: "the start of a number", sample: `2 Close("a") → 2`},
		{name: "the start of a line", sample: "VIOLATION: after"},
		{name: "the end of a line", sample: "20"},
		{name: "the end of a line after omitted ones", sample: "VIOLATION: …\n20"},
		{name: "another call's result", sample: "1 Pay(…) → 20"},
		{name: "another name's role", sample: `1 Pay("a", "b", 10) → ok 2 Close("b") → 20`},
		{name: "an omitted line without an ellipsis", sample: `VIOLATION: after 2 steps 2 Close("a") → 20`},
		{name: "another order", sample: "2 Close(…\n1 Pay(…"},
		{name: "a count of something else", sample: "took 1.5s; 18 rounds held"},
		{name: "a count of zero", sample: "took 1.5s; 0 checks held"},
	} {
		if got := showsSample(output, tc.sample); got != tc.want {
			t.Errorf("%s: got %t for %q", tc.name, got, tc.sample)
		}
	}
}
