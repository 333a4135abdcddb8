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
var varyingFigures = regexp.MustCompile(strings.Join([]string{
	// Measured times, and the times of a simulation.
	`\d+\.\d+m?s\b|\d+ms\b|\d{4}-\d\d-\d\dT[\d:.]+Z`,
	// Ports, hashes, sizes and temporary names.
	`127\.0\.0\.1:\d+|\b[0-9a-f]{64}\b|\d+ KiB|noraft-[0-9a-f]+|\S*/clustertest-\d+`,
	// The course of a run before it was shrunk.
	` \(shrunk from \d+\)|[Ss]hrunk from \d+|in \d+ runs|round \d+|"key\d+"`,
	// The counts of generated calls and faults.
	`\d+ (rounds|calls were|with an unknown|checks|errors)|\d+ of \d+ faults|(Balance|Deposit|Transfer) \d+ of \d+`,
	// The choice of a replica or a client, and a line of a generated test.
	`nodes=\d|(of|:) n\d\b|client \d|_test\.go:\d+`,
	// Either twin may pay the odd cent to either worker.
	`\["[a-z]"\]: (0 on one replica, 1|1 on one replica, 0) on another`,
}, "|"))

// shrunkName matches a string that shrinking has simplified, or the name of an example's client.
var shrunkName = regexp.MustCompile(`"([a-z]|alice|bob|carol)"`)

// showsSample reports whether the output has the sample. Line breaks and varyingFigures do not count, two names may
// have swapped their roles, and "…" stands for any text.
func showsSample(output, sample string) bool {
	parts := strings.Split(numberNames(stableText(sample)), "…")
	output = stableText(output)

	// Names are numbered from where the sample begins, so try each place.
	for start := range output {
		beginsWord := start == 0 || output[start-1] == ' '
		if beginsWord && beginsWithParts(numberNames(output[start:]), parts) {
			return true
		}
	}
	return false
}

func stableText(text string) string {
	return varyingFigures.ReplaceAllString(strings.Join(strings.Fields(text), " "), "")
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

// beginsWithParts reports whether the text begins with the first part, and has the others in order. The last part must
// end a word, or the sample "1" would match "10".
func beginsWithParts(text string, parts []string) bool {
	text, found := strings.CutPrefix(text, strings.TrimLeft(parts[0], " "))
	for _, part := range parts[1:] {
		if !found {
			return false
		}
		_, text, found = strings.Cut(text, strings.TrimSpace(part))
	}

	openEnded := parts[len(parts)-1] == ""
	return found && (openEnded || text == "" || text[0] == ' ')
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
	const output = `found "c"` + "\nVIOLATION: after 2 steps (shrunk from 14)\n" +
		`  1  Pay("a", "b", 10) → ok` + "\n" + `  2  Close("a") → 20` + "\ntook 1.5s\n"
	for _, tc := range []struct {
		name, sample string
		want         bool
	}{
		{name: "other line breaks", sample: "VIOLATION: after\n  2 steps\n", want: true},
		{name: "other figures", sample: "VIOLATION: after 2 steps (shrunk from 9)\n…\ntook 20.1s\n", want: true},
		{name: "swapped names", sample: `1 Pay("b", "a", 10) → ok 2 Close("b") → 20`, want: true},
		{name: "omitted start and end", sample: "…\nPay(…) → …\n", want: true},

		{name: "another number of steps", sample: "VIOLATION: after 3 steps"},
		{name: "another argument", sample: `Pay("a", "b", 1) → ok`},
		{name: "the start of a number", sample: `Close("a") → 2`},
		{name: "the end of a number", sample: "0 took"},
		{name: "another name's role", sample: `1 Pay("a", "b", 10) → ok 2 Close("b") → 20`},
		{name: "an omitted line without an ellipsis", sample: `after 2 steps 2 Close("a") → 20`},
		{name: "another order", sample: "Close(…) … Pay(…"},
	} {
		if got := showsSample(output, tc.sample); got != tc.want {
			t.Errorf("%s: got %t for %q", tc.name, got, tc.sample)
		}
	}
}
