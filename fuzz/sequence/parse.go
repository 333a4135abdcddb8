package sequence

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Limits of a saved sequence.
const (
	MaxFileBytes = 64 << 20
	maxFileSteps = 1_000_000
	maxTimes     = 10_000_000
	maxLabel     = 1_000_000_000
)

// parser reads one saved sequence.
type parser struct {
	versions
	sequence Sequence
	// version is the format's version, from the file's first line.
	version int
	// labels has the labels of the steps so far.
	labels map[int]bool
	// rest is the unread part of the current line.
	rest string
}

// Parse reads a saved sequence of the application. An error names the file and the line.
func (c *Codec) Parse(name string, file []byte) (*Sequence, error) {
	text, err := textfile.Decode(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}

	p := &parser{codec: c, sequence: Sequence{Name: name}, labels: map[int]bool{}}
	number, begun := 0, false
	for line := range strings.Lines(string(text)) {
		number++
		if p.rest = strings.TrimSpace(line); p.rest == "" || p.rest[0] == '#' {
			continue
		}
		if begun {
			err = p.line()
		} else {
			err, begun = p.header(), true
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", name, number, err)
		}
	}

	if !begun {
		return nil, fmt.Errorf("%s: the file is empty: want a sequence that begins with %q", name, FormatName+" 1")
	}
	return &p.sequence, nil
}

// word returns the next word of the line, or "" at its end.
func (p *parser) word() string {
	end := strings.IndexAny(p.rest, " \t(")
	if end < 0 {
		end = len(p.rest)
	}
	word := p.rest[:end]
	p.rest = strings.TrimLeft(p.rest[end:], " \t")
	return word
}

func (p *parser) keyword() string { return strings.ToLower(p.word()) }

func (p *parser) number(what string, least, most int) (int, error) {
	word := p.word()
	n, err := strconv.Atoi(word)
	if err != nil || n < least || n > most {
		return 0, fmt.Errorf("invalid %s %q: want a number from %d to %d", what, display.Shortened(word), least, most)
	}
	return n, nil
}

func (p *parser) header() error {
	switch p.keyword() {
	case FormatName:
	case LogFormatName:
		return errors.New("this is a log of a raft.FSM that ran natively: only cluster fuzz reads it, and only for " +
			"the package of that machine")
	default:
		return fmt.Errorf("this is not a sequence of cluster fuzz: its first line must be %q", FormatName+" 1")
	}

	version := p.word()
	for p.version = 1; p.version <= formatVersion; p.version++ {
		if version == strconv.Itoa(p.version) {
			return p.end()
		}
	}
	return fmt.Errorf("the file has version %q, and this program reads versions 1 to %d", display.Shortened(version),
		formatVersion)
}

func (p *parser) end() error {
	if p.rest != "" {
		return fmt.Errorf("unexpected %q at the end of the line", display.Shortened(p.rest))
	}
	return nil
}

// line reads a line after the header: an option, or a step with an optional label.
func (p *parser) line() (err error) {
	if len(p.sequence.Steps) == maxFileSteps {
		return fmt.Errorf("the sequence has more than %d steps", maxFileSteps)
	}

	// A line without a label gets one above maxLabel, to which no other line can refer.
	s := Step{Label: maxLabel + 1 + len(p.sequence.Steps)}
	line := p.rest
	first := p.keyword()
	if first == "option" {
		return p.option()
	}

	// The first word is read again, as a label if it has only digits, and otherwise as the start of the step.
	if p.rest = line; first != "" && strings.Trim(first, "0123456789") == "" {
		if s.Label, err = p.number("label", 1, maxLabel); err != nil {
			return err
		}
		if p.labels[s.Label] {
			return fmt.Errorf("two steps have the label %d", s.Label)
		}
	}

	if err := p.step(&s); err != nil {
		return err
	}
	if need := p.neededVersion(&s); need > p.version {
		return fmt.Errorf("this step needs the first line \"%s %d\"", FormatName, need)
	}

	p.note(&s)
	p.labels[s.Label], p.sequence.Steps = true, append(p.sequence.Steps, s)
	return p.end()
}

// neededVersion returns the oldest version of the format that can express s. Version 2 added cycles, the choice of an
// outcall's answer, and users' calls to canisters that the application has created. Version 3 added references to
// replies.
func (p *parser) neededVersion(s *Step) int {
	switch {
	case len(s.References) > 0:
		return 3
	case s.Cycles > 0, s.Answer > 0, s.Action == Call && p.codec.canister(s.Canister) == nil:
		return 2
	}
	return 1
}

func (p *parser) option() (err error) {
	switch name := p.keyword(); name {
	case "self-calls":
		p.sequence.SelfCalls = true
	case "fail-on":
		p.sequence.FailOn, err = ParseFailOn(strings.Split(p.word(), ","))
	default:
		return fmt.Errorf("unknown option %q: want self-calls or fail-on", display.Shortened(name))
	}
	return errors.Join(err, p.end())
}

func (p *parser) step(s *Step) error {
	// The first word decides, since the second may be a canister with the name "calls".
	first := p.keyword()
	i := slices.Index(actionWords[Run:], first)
	if i < 0 && p.keyword() == "calls" && p.rest != "" {
		return p.call(s, first)
	}
	if i < 0 {
		return fmt.Errorf("unknown step %q: want USER calls, %s", display.Shortened(first),
			strings.Join(actionWords[Run:], ", "))
	}

	switch s.Action = Run + Action(i); {
	case s.Action == Rest:
		return nil
	case s.Action == Wait:
		word := p.word()
		wait, err := time.ParseDuration(word)
		if s.Number = int64(wait); err != nil || wait < 0 {
			return fmt.Errorf("invalid time %q: want a duration such as 90s or 24h", display.Shortened(word))
		}
		return nil
	case s.Action.Delivers():
		if err := p.method(s); err != nil {
			return err
		}
	default:
		s.Canister = p.word()
	}

	// A canister that the application creates is named by its principal. Only a configured one can be upgraded.
	if _, err := canister.ParsePrincipal(s.Canister); p.of(s.Canister) == nil &&
		(err != nil || s.Action == Upgrade) {
		return p.noCanister(s.Canister)
	}
	return p.modifiers(s)
}

func (p *parser) noCanister(name string) error {
	var names []string
	for _, c := range p.codec.canisters {
		names = append(names, c.name)
	}
	return wording.Errorf("there is no canister %q: want one of %s. A module is named after its folder or file, "+
		"unless you write --module NAME=PATH", display.Shortened(name), strings.Join(names, ", "))
}

// method reads CANISTER.METHOD. The method may be quoted.
func (p *parser) method(s *Step) error {
	line := p.rest
	word := p.word()
	if name, _, quoted := strings.Cut(word, `."`); quoted {
		text, err := strconv.QuotedPrefix(line[len(name)+1:])
		if err != nil {
			return fmt.Errorf("invalid quoted method in %q", display.Shortened(line))
		}
		s.Canister, p.rest = name, strings.TrimLeft(line[len(name)+1+len(text):], " \t")
		s.Method, err = strconv.Unquote(text)
		return err
	}

	dot := strings.LastIndexByte(word, '.')
	if dot < 0 {
		return fmt.Errorf("invalid method %q: want CANISTER.METHOD", display.Shortened(word))
	}
	s.Canister, s.Method = word[:dot], word[dot+1:]
	return nil
}

// modifiers reads the words between a step's method or canister and its argument.
func (p *parser) modifiers(s *Step) (err error) {
	callback := s.Action == Return || s.Action == Reject || s.Action == TimeOut
	for err == nil && p.rest != "" && p.rest[0] != '(' && !strings.HasPrefix(p.rest, "hex") {
		n := 0
		switch word := p.keyword(); {
		case word == "of" && s.Action.Delivers():
			s.Of, err = p.number("label", 1, maxLabel)
		case word == "number" && s.Action.Delivers():
			n, err = p.number("number", 1, maxLabel)
			s.Nth = n - 1
		case word == "seed" && s.Action == Run:
			n, err = p.number("seed", 0, maxLabel)
			s.Number = int64(n)
		case word == "answer" && s.Action == Run && s.IsOutcall():
			n, err = p.number("answer", 1, maxLabel)
			s.Answer = n - 1
		case word == "cycles" && s.Action == Call:
			err = p.cycles(s)
		case word == "times" && s.Action == Call:
			s.Times, err = p.number("count", 1, maxTimes)
		case word == "with" && s.Action == Call:
			err = p.reference(s)
		case word == "trap" && callback:
			s.Trap = true
		case word == "queue-full" && s.Action <= Heartbeat:
			s.Full, err = p.number("number", 1, maxLabel)
		default:
			return fmt.Errorf("unexpected %q in a step %q", display.Shortened(word), actionWords[s.Action])
		}
	}

	if err == nil && s.Action.Delivers() && !p.labels[s.Of] {
		return errors.New(`want "of LABEL", with the label of the earlier step that has made the call`)
	}
	return err
}

func (p *parser) cycles(s *Step) (err error) {
	word := p.word()
	if s.Cycles, err = strconv.ParseUint(word, 10, 64); err != nil {
		return fmt.Errorf("invalid cycles %q: want a number below 2^64", display.Shortened(word))
	}
	if !IsCanister(s.Caller) {
		return fmt.Errorf("only a canister can attach cycles: want %s or a canister's principal as the caller",
			userOutsider)
	}
	return nil
}

// argumentTypes returns the argument types of the method that the call s names, or nil if they are unknown. The
// interface of a canister that the application creates is not known before the sequence runs.
func (p *parser) argumentTypes(s *Step) ([]*candid.Type, error) {
	methods := p.of(s.Canister)
	if methods == nil {
		if id, err := canister.ParsePrincipal(s.Canister); err != nil || !IsCanister(id) {
			return nil, p.noCanister(s.Canister)
		}
		return nil, nil
	}

	if types, exported := methods.types[s.Method]; exported || p.codec.anyCanister != nil {
		return types, nil
	}

	// The build chooses the queries of a raft.FSM, so a saved sequence may call one that it no longer offers. That step
	// does not apply, and the others may still show a violation.
	if p.codec.canister(s.Canister).isFSM {
		p.sequence.Missing = cmp.Or(p.sequence.Missing, s.Canister+"."+s.Method)
		return nil, nil
	}
	return nil, fmt.Errorf("module %s does not export the method %q", s.Canister, display.Shortened(s.Method))
}

// call reads the rest of a line that begins with "USER calls".
func (p *parser) call(s *Step, user string) (err error) {
	s.Action = Call
	if i := slices.IndexFunc(p.codec.users, func(u User) bool { return u.Name == user }); i >= 0 {
		s.Caller = p.codec.users[i].Principal
	} else if s.Caller, err = fsm.ParseCaller(user); err != nil || user == "" {
		return fmt.Errorf("unknown user %q: want a principal, or one of %s", display.Shortened(user),
			strings.Join(slices.Sorted(maps.Keys(Users(nil))), ", "))
	}
	if err := p.method(s); err != nil {
		return err
	}
	types, err := p.argumentTypes(s)
	if err != nil {
		return err
	}
	if err := p.modifiers(s); err != nil {
		return err
	}

	// The argument is the rest of the line.
	text := p.rest
	if p.rest = ""; text == "" {
		text = "()"
	}
	if s.Arg, err = p.codec.parseArgument(text, types); err != nil {
		return fmt.Errorf("argument of %s.%s: %w", s.Canister, s.Method, err)
	}
	return nil
}
