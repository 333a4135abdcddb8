package sequence

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// A saved sequence is a text file; docs/reference/sequences.md has its grammar. Its first line is the format's name and
// version.
const (
	FormatName    = "lockstep-fuzz"
	formatVersion = 3
)

// LogFormatName begins a file of package logfile, which may be in the same folders.
const LogFormatName = "lockstep-log"

var actionWords = [...]string{Call: "calls", Run: "run", Return: "return", Drop: "drop",
	Reject:  "reject",
	TimeOut: "timeout", Wait: "wait", Timer: "timer", Heartbeat: "heartbeat", Stop: "stop",
	Start:   "start",
	Upgrade: "upgrade", Rest: "rest"}

// String returns the word for the action in a saved sequence.
func (a Action) String() string { return actionWords[a] }

// Sequence is a list of steps, with the options needed to replay them.
type Sequence struct {
	// Name is the name of the sequence's file, for use in output and errors.
	Name  string
	Steps []Step
	// SelfCalls allows faults in a canister's calls to itself.
	SelfCalls bool
	// FailOn has the warnings that count as violations in a replay of this sequence.
	FailOn Set[Problem]
	// Generated is set by ReadFile if a search has saved the file for its coverage, and it was not edited or renamed.
	Generated bool
	// Recorded is set by ReadFile for a log that was recorded from a command, and not edited or renamed.
	Recorded bool
	// OfTest is set by ReadFile for the unedited calls of a unit test. Generated is then set too, since the user has
	// not chosen them.
	OfTest bool
	// Missing is the first called method that a raft.FSM's module lacks, as CANISTER.METHOD, or "".
	Missing string
}

// Format returns the text of a sequence, with comments at its head.
func (c *Codec) Format(s *Sequence, comments []string) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %d\n", FormatName, formatVersion)
	for _, line := range comments {
		fmt.Fprintln(&b, strings.TrimRight("# "+display.OneLine(line), " "))
	}
	if s.SelfCalls {
		b.WriteString("option self-calls\n")
	}
	if len(s.FailOn) > 0 {
		fmt.Fprintf(&b, "option fail-on %s\n", s.FailOn)
	}
	for _, line := range c.Lines(s.Steps) {
		b.WriteString(line + "\n")
	}
	return b.Bytes()
}

// Lines returns a line for each step.
func (c *Codec) Lines(steps []Step) []string {
	lines, now := make([]string, len(steps)), versions{codec: c}
	for i := range steps {
		now.note(&steps[i])
		lines[i] = strconv.Itoa(steps[i].Label) + " " + c.line(&steps[i], now.of(steps[i].Canister))
	}
	return lines
}

// line returns the text of a step, without its label. methods describes the step's canister, and may be nil.
func (c *Codec) line(s *Step, methods *methodSet) string {
	words := []string{actionWords[s.Action]}
	add := func(wanted bool, more ...string) {
		if wanted {
			words = append(words, more...)
		}
	}
	if s.Action == Call {
		words = []string{c.UserName(s.Caller), "calls"}
	}

	add(s.Action == Wait, time.Duration(s.Number).String())
	add(s.Action == Call || s.Action.Delivers(), MethodText(s.Canister, s.Method))
	add(s.Action >= Timer && s.Action <= Upgrade, s.Canister)
	add(s.Action.Delivers(), "of", strconv.Itoa(s.Of))
	add(s.Nth > 0, "number", strconv.Itoa(s.Nth+1))
	add(s.Action == Run && s.Number != 0, "seed", strconv.FormatInt(s.Number, 10))
	add(s.Answer > 0, "answer", strconv.Itoa(s.Answer+1))
	add(s.Cycles > 0, "cycles", strconv.FormatUint(s.Cycles, 10))
	add(s.Times > 0, "times", strconv.Itoa(s.Times))
	add(s.Trap, "trap")
	add(s.Full > 0, "queue-full", strconv.Itoa(s.Full))
	for _, r := range s.References {
		words = append(words, referenceText(r, methods))
	}
	if s.Action == Call {
		words = append(words, c.argumentText(methods, s.Method, s.Arg))
	}
	return strings.Join(words, " ")
}

var plainMethod = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)

// IsPlainName reports whether a method's name needs no quotes.
func IsPlainName(name string) bool { return plainMethod.MatchString(name) }

// MethodText returns CANISTER.METHOD, with the method in quotes unless its name is plain.
func MethodText(canister, method string) string {
	if !IsPlainName(method) {
		method = strconv.Quote(method)
	}
	return canister + "." + method
}

// argumentText formats an argument so that parseArgument returns the same bytes.
func (c *Codec) argumentText(methods *methodSet, method string, arg []byte) string {
	var types []*candid.Type
	var fieldNames map[uint32]string
	if methods != nil && methods.description != nil {
		types = methods.types[method]
		fieldNames = methods.description.Names()
	}

	// Use the most readable text that encodes to the same bytes. Hexadecimal always does.
	if text, err := candid.Decode(arg, fieldNames); err == nil {
		for _, candidate := range []string{c.Readable(text), text} {
			if again, err := c.parseArgument(candidate, types); err == nil && bytes.Equal(again, arg) {
				return candidate
			}
		}
	}
	return strings.TrimSpace("hex " + hex.EncodeToString(arg))
}

// readableParts matches, in Candid text, a quoted string or a number's type annotation such as " : nat64".
var readableParts = regexp.MustCompile(`"(?:[^"\\]|\\.)*"| : (?:nat|int|float)[0-9]*`)

// Readable returns Candid text without the types of numbers, and with names in place of known principals.
func (c *Codec) Readable(text string) string {
	return readableParts.ReplaceAllStringFunc(text, func(part string) string {
		if part[0] != '"' {
			return ""
		}
		for _, p := range c.names {
			if len(part) > 8 && p.name != userAnonymous && part[1:len(part)-1] == p.text {
				return `"${` + p.name + `}"`
			}
		}
		return part
	})
}

// parseArgument reads Candid in parentheses, or "hex" and bytes. types are nil if they are not known.
func (c *Codec) parseArgument(text string, types []*candid.Type) ([]byte, error) {
	if digits, found := strings.CutPrefix(text, "hex"); found {
		return hex.DecodeString(strings.TrimSpace(digits))
	}
	if strings.Contains(text, "${") {
		for _, p := range c.names {
			text = strings.ReplaceAll(text, `"${`+p.name+`}"`, `"`+p.text+`"`)
		}
	}
	return candid.Encode(text, types)
}
