package clustertest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/clustertest/internal/trace"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// Limits on the printed lines of a failure.
const (
	// maxLines leaves ten of 60 lines to go test, and to the test's own logs.
	maxLines = 50
	// The calls get the lines that these parts leave.
	maxFailureLines, maxFaultLines, maxPauseLines = 20, 8, 5
	// maxStoryLines applies to a story that follows a timeline.
	maxStoryLines = 8
	// minListLines is the least that trace.List.Brief takes.
	minListLines = 4
)

// brief describes the failure in at most the given number of lines.
func (f *finding) brief(most int) string {
	o := &f.outcome
	head := paragraph(trace.Cut(f.failureLines(), maxFailureLines))
	tail := slices.Concat(paragraph(trace.Cut(pauseLines(o.pauses), maxPauseLines)),
		paragraph(trace.Cut(f.faultLines(), maxFaultLines)), []string{"found:  " + f.origin})
	room := most - len(head) - len(tail)

	list := o.Calls
	if o.Service != nil && !o.BlamesCall {
		list = o.Service.Timeline
	} else if o.story.HasSteps() {
		list = trace.List{}
	}

	storyRoom := room
	if len(list.Lines) > 0 {
		storyRoom = min(maxStoryLines, room-minListLines)
	}
	told := briefStory(o.story, storyRoom)
	return joinLines(head, list.Brief(room-len(told)), told, tail)
}

// briefStory returns a paragraph of at most the given number of lines. s may be nil.
func briefStory(s *story.Story, most int) []string {
	if s == nil || most < minListLines {
		return nil
	}
	short := s.Abridged(func(s *story.Story) bool { return len(s.Lines()) < most })
	return paragraph(trace.Cut(short.Lines(), most-1))
}

// whole describes the failure with every line that its run has kept.
func (f *finding) whole() string {
	o := &f.outcome
	var timeline []string
	if o.Service != nil {
		timeline = o.Service.Timeline.Whole()
	}
	return joinLines(paragraph(f.failureLines()), timeline, o.Calls.Whole(), paragraph(o.story.Lines()),
		paragraph(pauseLines(o.pauses)), paragraph(f.faultLines()), []string{"found:  " + f.origin})
}

func (f *finding) failureLines() []string {
	text := f.outcome.Failure.show(f.terms)
	if f.outcome.Failure.Undecided {
		text = "undecided: " + text
	}
	return strings.Split(text, "\n")
}

func (f *finding) faultLines() []string {
	p, err := f.testCase.plan()
	if err != nil || len(p.Faults) == 0 || !f.outcome.Failure.isRepeated() {
		return nil
	}
	lines := []string{"faults, timed from the installation:"}
	for i := range p.Faults {
		lines = append(lines, fmt.Sprintf("  %s", &p.Faults[i]))
	}
	return lines
}

// paragraph returns the lines and a blank one, or none.
func paragraph(lines []string) []string {
	if len(lines) == 0 {
		return nil
	}
	return append(slices.Clip(lines), "")
}

// joinLines returns a text with the lines of all parts. It escapes control codes, since they quote the program.
func joinLines(parts ...[]string) string {
	return textfile.Escape(strings.Join(slices.Concat(parts...), "\n")+"\n", "\n\t")
}
