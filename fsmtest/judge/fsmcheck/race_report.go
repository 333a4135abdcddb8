package fsmcheck

import (
	"bytes"
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
)

// This file parses the reports that Go's race detector prints. For each of a race's two stacks, it finds the method of
// the machine that has made the access: Apply, Restore, Persist or a getter.

const (
	// someGetter stands for a getter whose name the stack does not show.
	someGetter = "a getter"
	// someGoroutine stands for a goroutine that none of the raced calls has started.
	someGoroutine = "another goroutine"
	// maxRaceOutput limits the bytes that are kept of a process's reports.
	maxRaceOutput = 4 << 20
	// raceHeader begins a report of the detector.
	raceHeader = "WARNING: DATA RACE\n"
	// mapHeader begins the report of the runtime's own check of maps, which ends the process.
	mapHeader = "fatal error: concurrent map "
	// raceFooter ends a report of the detector.
	raceFooter = "==================\n"
)

// raceOutput is an io.Writer that keeps only the reports of races in the output of a process.
type raceOutput struct {
	// line is the current line, until it is complete.
	line []byte
	// text has the reports so far.
	text []byte
	// isOpen is set inside a report.
	isOpen bool
}

func (o *raceOutput) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		if o.line = append(o.line, part...); part[len(part)-1] != '\n' && len(o.line) < maxRaceOutput {
			continue
		}
		o.isOpen = o.isOpen || bytes.HasSuffix(o.line, []byte(raceHeader)) || bytes.Contains(o.line, []byte(mapHeader))
		if o.isOpen && len(o.text) < maxRaceOutput {
			o.text = append(o.text, o.line...)
		}
		o.isOpen = o.isOpen && string(o.line) != raceFooter
		o.line = o.line[:0]
	}
	return len(p), nil
}

// access is one side of a race.
type access struct {
	// method names the call that has made the access. It is "" if Lockstep's own code has made it.
	method string
	// verb describes the access, such as "write".
	verb string
	// frames has the innermost frame, and the frames in the user's code. Go 1.27 leaves the line of a lookup m[k] out
	// of its stack.
	frames   []string
	isGetter bool
	// inTestFile is set if a fake in a test file has made the access.
	inTestFile bool
}

// race is a pair of accesses, with the reader (a getter or Persist) first. Of two getters, one that writes is first.
type race [2]access

var (
	accessPattern = regexp.MustCompile(`(?is)(read|write) at 0x\w+ by (?:main goroutine|goroutine (\d+)):\n(.*?\n)\n`)
	framePattern  = regexp.MustCompile(`(?m)^ *(\S.*)\(.*\)\n\s+(.+):(\d+)(?: .*)?$`)
	// racedPattern matches the functions through which package machine makes concurrent calls.
	racedPattern = regexp.MustCompile(`/machine\.raced(Apply|Restore|Persist|Getter)\b`)
	// decoration matches the characters that turn "Store.Get" into "(*Store[...]).Get".
	decoration = regexp.MustCompile(`\[.*\]|[(*)]`)
)

// racesIn returns the races in the text of a raceOutput that involve a call of the machine.
func racesIn(b *fsmprogram.RaceBuild, text string) (races []race) {
	add := func(x, y access) {
		isOwn := x.method == "" || y.method == ""
		if y.precedes(x) {
			x, y = y, x
		}
		if !isOwn && x.method != someGoroutine {
			races = append(races, race{x, y})
		}
	}

	for report := range strings.SplitSeq(text, raceHeader) {
		var sides []access
		for _, m := range accessPattern.FindAllStringSubmatch(report, 2) {
			_, creation, _ := strings.Cut(report, "\nGoroutine "+m[2]+" (")
			creation, _, _ = strings.Cut(creation, "\n\n")
			sides = append(sides, accessOf(b, strings.ToLower(m[1]), m[3], creation))
		}
		if len(sides) == 2 {
			add(sides[0], sides[1])
		}
	}

	// The detector usually reports a race on a map before the runtime ends the process. The runtime's dump is less
	// exact: it shows only how far the other call has got.
	if _, dump, isFatal := strings.Cut(text, mapHeader); isFatal && races == nil {
		first, other := access{}, access{method: someGoroutine}
		for i, stack := range strings.Split(dump, "\ngoroutine ")[1:] {
			if i == 0 {
				first = accessOf(b, "fatal use of a map", stack, "")
			} else if a := accessOf(b, "call", stack, ""); racedPattern.MatchString(stack) && !other.isWriter() {
				other = a
			}
		}
		add(first, other)
	}
	return races
}

func (a access) isWriter() bool { return a.method == "Apply" || a.method == "Restore" }

// precedes reports whether a comes before other in a race.
func (a access) precedes(other access) bool {
	rank := func(a access) int {
		order := []bool{a.isGetter && a.verb == "write", a.isGetter, a.method == "Persist", a.isWriter(), true}
		return slices.Index(order, true)
	}
	return rank(a) < rank(other)
}

// accessOf describes the access with a stack. creation is the stack that has started its goroutine: a goroutine belongs
// to the call that has started it.
func accessOf(b *fsmprogram.RaceBuild, verb, stack, creation string) access {
	a := access{verb: verb, method: someGoroutine}
	if m := racedPattern.FindStringSubmatch(stack + creation); m != nil {
		a.method = m[1]
	} else if strings.Contains(stack, "/_lockstep/") { // such as the reader of the state, or a cleanup
		return access{}
	}

	getter := someGetter
	if len(b.Getters) == 1 {
		getter = b.Getters[0].Name
	}

	// inTests says for each of the user's frames, from the innermost, whether it is in a test file. The frames from
	// depth on are those of creation, and can only name the getter.
	var inTests []bool
	depth := len(framePattern.FindAllString(stack, -1))
	for i, m := range framePattern.FindAllStringSubmatch(stack+creation, -1) {
		function, file := path.Base(decoration.ReplaceAllString(m[1], "")), b.UserFile(m[2])
		if _, name, _ := strings.Cut(function, "."); slices.ContainsFunc(b.Getters, isGetterNamed(name)) {
			getter = name
		}

		switch {
		case i >= depth:
		case strings.Contains(m[2], "/_lockstep/machine/sources/"):
			return access{}
		case i == 1 && strings.HasPrefix(function, "runtime.mapaccess1"): // it replaces its caller's frame
			a.frames = []string{"a lookup in a map, whose line this version of Go does not report"}
		case file != "":
			inTests = append(inTests, strings.HasSuffix(file, "_test.go"))
			fallthrough
		case i == 0:
			a.frames = append(a.frames, function+" at "+cmp.Or(file, path.Base(m[2]))+":"+m[3])
		}
	}

	// A fake in a test file has made the access if it is the user's innermost frame, or if the user's real code has
	// called it: the fake may itself use real code. An adapter in a test file that only calls the machine is no fake.
	innermost := slices.Index(inTests, true)
	a.inTestFile = innermost == 0 || (innermost > 0 && slices.Contains(inTests[innermost:], false))
	if a.isGetter = a.method == "Getter"; a.isGetter {
		a.method = getter
	}
	return a
}
