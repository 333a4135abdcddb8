package logfile

import (
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// maxChanges limits the number of a change within one call, and that of a page end within one write.
const maxChanges = 1_000_000_000

var errFaultSyntax = errors.New(`want "fault kill|error in CALL [at CHANGE N] [torn] [page-end N] [batch N] ` +
	`[again CHANGE N] [restart-later]"`)

func faultLine(f *check.Fault) string {
	line := "fault kill in " + string(f.In)
	if f.FailsWrite {
		line = "fault error in " + string(f.In)
	}

	if f.At.Nth > 0 {
		line += fmt.Sprintf(" at %s %d", f.At.Verb, f.At.Nth)
	}
	if f.Tears {
		line += " torn"
	}
	if f.PageEnd > 0 {
		line += fmt.Sprintf(" page-end %d", f.PageEnd)
	}
	if f.Batch > 0 {
		line += fmt.Sprintf(" batch %d", f.Batch)
	}
	if f.SecondKill.Nth > 0 {
		line += fmt.Sprintf(" again %s %d", f.SecondKill.Verb, f.SecondKill.Nth)
	}
	if f.RestartsLater {
		line += " restart-later"
	}
	return line
}

func (p *parser) fault() (_ *check.Fault, err error) {
	sort := p.keyword()
	if sort != "kill" && sort != "error" || p.keyword() != "in" {
		return nil, errFaultSyntax
	}
	f := &check.Fault{In: check.Call(p.keyword()), FailsWrite: sort == "error"}
	if !slices.Contains(check.Calls, f.In) {
		return nil, fmt.Errorf("unknown call %q: want one of %s", display.Shortened(string(f.In)), check.Calls)
	}

	var seen []string
	for err == nil && !p.atEnd() {
		field := p.keyword()
		if slices.Contains(seen, field) {
			return nil, fmt.Errorf("the fault has %q twice", field)
		}
		seen = append(seen, field)

		switch field {
		case "at":
			f.At, err = p.point()
		case "again":
			f.SecondKill, err = p.point()
		case "batch":
			f.Batch, err = p.positive(field, maxEntries)
		case "torn":
			f.Tears = true
		case "page-end":
			f.PageEnd, err = p.positive(field, maxChanges)
		case "restart-later":
			f.RestartsLater = true
		default:
			err = errFaultSyntax
		}
	}
	return f, err
}

func (p *parser) point() (at session.Point, err error) {
	at.Verb = sandbox.Verb(p.keyword())
	if !slices.Contains(sandbox.Verbs, at.Verb) {
		return at, fmt.Errorf("unknown change %q: want one of %s", display.Shortened(string(at.Verb)), sandbox.Verbs)
	}
	at.Nth, err = p.positive(string(at.Verb), maxChanges)
	return at, err
}

func (p *parser) positive(name string, most uint64) (int, error) {
	n, err := p.unsigned(name, most)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("invalid %s: want a number from 1 to %d", name, most)
	}
	return int(n), nil
}
