package junit

import (
	"encoding/xml"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

type document struct {
	XMLName xml.Name `xml:"testsuites"`
	totals
	Suite suite `xml:"testsuite"`
}

type totals struct {
	Tests    int    `xml:"tests,attr"`
	Failures int    `xml:"failures,attr"`
	Errors   int    `xml:"errors,attr"`
	Time     string `xml:"time,attr"`
}

type suite struct {
	Name string `xml:"name,attr"`
	totals
	Skipped   int        `xml:"skipped,attr"`
	Timestamp string     `xml:"timestamp,attr"`
	Cases     []testCase `xml:"testcase"`
}

type testCase struct {
	Class   string  `xml:"classname,attr"`
	Name    string  `xml:"name,attr"`
	Time    string  `xml:"time,attr"`
	Failure *reason `xml:"failure"`
	Error   *reason `xml:"error"`
	Skipped *reason `xml:"skipped"`
}

type reason struct {
	Type    string `xml:"type,attr,omitempty"`
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

// Limits on a case's text, in characters. The command that repeats it is never shortened.
const (
	maxMessage = 1000
	maxDetails = 8000
)

func (f *File) document(cases []Case) document {
	s := suite{Name: f.suite, Tests: len(cases), Time: seconds(time.Since(f.began)),
		Timestamp: f.began.UTC().Format("2006-01-02T15:04:05")}
	for _, c := range cases {
		t := testCase{Class: f.suite, Name: textfile.Escape(c.Name, ""), Time: seconds(c.Took)}
		switch c.Status {
		case verdict.Passed:
		case verdict.Violation:
			t.Failure, s.Failures = c.reason(), s.Failures+1
		case verdict.Skipped:
			t.Skipped, s.Skipped = c.reason(), s.Skipped+1
			t.Skipped.Type = ""
		default:
			t.Error, s.Errors = c.reason(), s.Errors+1
		}
		s.Cases = append(s.Cases, t)
	}
	return document{totals: s.totals, Suite: s}
}

// reason repeats the message in the element's text, since some readers show only one of the two.
func (c *Case) reason() *reason {
	message := textfile.Escape(textfile.Shorten(c.Message, maxMessage), "")
	lines := []string{message}
	if c.Details != "" {
		lines = append(lines, textfile.Shorten(strings.TrimRight(c.Details, "\n"), maxDetails))
	}
	if c.Again != "" {
		lines = append(lines, "again: "+c.Again)
	}
	return &reason{Type: string(c.Status), Message: message, Text: textfile.Escape(strings.Join(lines, "\n"), "\n\t")}
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.3f", d.Seconds()) }
