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

const (
	// These name the side of a race that is no known method.
	someGetter, someGoroutine = "a getter", "another goroutine"
	// maxRaceOutput limits what is kept of a process's reports.
	maxRaceOutput = 4 << 20
	// A report begins with one of the first two. The runtime's own check of maps ends the process.
	raceHeader, mapHeader, raceFooter = "WARNING: DATA RACE\n", "fatal error: concurrent map ", "==================\n"
)

// raceOutput collects the reports in the output of a process.
type raceOutput struct {
	line, text []byte
	isOpen     bool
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
	// method is the call that has made it, or "" if it is Lockstep's own. verb is as in "write".
	method, verb string
	// frames has the innermost frame and the user's.
	// Go 1.27 leaves the line of a lookup m[k] out of its stack.
	frames               []string
	isGetter, inTestFile bool
}

// race has the reader first. Of two getters, that is one that writes.
type race [2]access

var (
	accessPattern = regexp.MustCompile(`(?is)(read|write) at 0x\w+ by (?:main goroutine|goroutine (\d+)):\n(.*?\n)\n`)
	framePattern  = regexp.MustCompile(`(?m)^ *(\S.*)\(.*\)\n\s+(.+):(\d+)(?: .*)?$`)
	// racedPattern matches the functions through which package machine makes concurrent calls.
	racedPattern = regexp.MustCompile(`/machine\.raced(Apply|Restore|Persist|Getter)\b`)
	// decoration matches what "(*Store[...]).Get" has more than "Store.Get".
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

	// The detector usually reports such a race first. The runtime shows only where the other call has got to.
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

func (a access) precedes(other access) bool {
	rank := func(a access) int {
		order := []bool{a.isGetter && a.verb == "write", a.isGetter, a.method == "Persist", a.isWriter(), true}
		return slices.Index(order, true)
	}
	return rank(a) < rank(other)
}

// accessOf describes a stack. A goroutine belongs to the call that has started it, which creation shows.
func accessOf(b *fsmprogram.RaceBuild, verb, stack, creation string) access {
	a := access{verb: verb, method: someGoroutine}
	if m := racedPattern.FindStringSubmatch(stack + creation); m != nil {
		a.method = m[1]
	} else if strings.Contains(stack, "/_lockstep/") { // such as the walk through memory, or a cleanup
		return access{}
	}

	getter := someGetter
	if len(b.Getters) == 1 {
		getter = b.Getters[0].Name
	}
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
		case i == 1 && strings.HasPrefix(function, "runtime.mapaccess1"): // it takes the place of its caller
			a.frames = []string{"a lookup in a map, whose line this version of Go does not report"}
		case file != "":
			inTests = append(inTests, strings.HasSuffix(file, "_test.go"))
			fallthrough
		case i == 0:
			a.frames = append(a.frames, function+" at "+cmp.Or(file, path.Base(m[2]))+":"+m[3])
		}
	}

	// A stand-in may use other code of the user's. But an adapter that only calls the machine is no stand-in.
	innermost := slices.Index(inTests, true)
	a.inTestFile = innermost == 0 || innermost > 0 && slices.Contains(inTests[innermost:], false)
	if a.isGetter = a.method == "Getter"; a.isGetter {
		a.method = getter
	}
	return a
}
