package accept

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
)

// Placeholder stands for the reason in a printed directive.
const Placeholder = "REASON"

// Directive is a //lockstep:accept in the user's source.
type Directive struct {
	Finding
	Reason string
	// Place is its file and line.
	Place string
}

// Parse reads the text after "//lockstep:accept". It leaves Place empty.
func Parse(text string) (Directive, error) {
	name, reason, _ := strings.Cut(text, "//")
	check, subject, _ := strings.Cut(strings.Join(strings.Fields(name), " "), ":")
	d := Directive{Check: Check(strings.TrimSpace(check)), Subject: strings.TrimSpace(subject),
		Reason: strings.TrimSpace(reason)}
	if d.Check.takesShapes() {
		d.Shapes, d.Subject = cutShapes(d.Subject)
	}
	withoutKeys := In(d.Check, d.Subject)
	withoutKeys.Shapes = d.Shapes

	switch {
	case d.Check == "" || d.Subject == "":
		return d, errors.New("want //lockstep:accept CHECK: SUBJECT // REASON, as cluster fuzz prints it")
	case !slices.Contains(checks, d.Check):
		return d, fmt.Errorf("//lockstep:accept has the unknown check %q: want one of %q", d.Check, checks)
	case d.Check.takesShapes() && unknownShapes.MatchString(d.Subject):
		return d, fmt.Errorf("//lockstep:accept has invalid shapes in %q: want some of %v", d.Subject, AnyShape)
	case withoutKeys != d.Finding:
		return d, fmt.Errorf("//lockstep:accept takes no keys: write %s", withoutKeys)
	case d.Reason == "":
		return d, fmt.Errorf("//lockstep:accept needs a reason: write it after two slashes, as in %s", d.Line())
	}
	return d, nil
}

// Set is the directives of a program, and remembers which have matched. A nil Set accepts nothing.
type Set struct {
	directives []Directive

	mu   sync.Mutex
	used []bool
}

// NewSet returns a Set in which none has matched yet.
func NewSet(directives []Directive) *Set {
	return &Set{directives: slices.Clone(directives), used: make([]bool, len(directives))}
}

// Has reports whether there is a directive for the check.
func (s *Set) Has(c Check) bool {
	return s != nil && slices.ContainsFunc(s.directives, func(d Directive) bool { return d.Check == c })
}

// Accepts reports whether a directive covers f. All that do count as used.
func (s *Set) Accepts(f Finding) bool {
	return s.match(func(d Directive) bool { return d.Covers(f) })
}

// AcceptsDeclared is like Accepts for a subject such as "cache.Entry.stamp", which only an equal one covers. The line
// for a field named cache must not accept all types of that package.
func (s *Set) AcceptsDeclared(f Finding) bool {
	return s.match(func(d Directive) bool { return d.Finding == f })
}

func (s *Set) match(covers func(Directive) bool) (accepted bool) {
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	for i, d := range s.directives {
		if covers(d) {
			s.used[i] = true
			accepted = true
		}
	}
	return accepted
}

// Split returns the directives that have matched a finding, and the others.
func (s *Set) Split() (used, unused []Directive) {
	if s == nil {
		return nil, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	for i, d := range s.directives {
		if s.used[i] {
			used = append(used, d)
		} else if !slices.Contains([]Check{Divergence, Timer, Race}, d.Check) { // few searches or none match these
			unused = append(unused, d)
		}
	}
	return used, unused
}
