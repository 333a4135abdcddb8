package fuzzer

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// A saved sequence is a text file; docs/fuzzing.md has its grammar. Its first line is the format's name and version.
const (
	formatName    = "lockstep-fuzz"
	formatVersion = 2
)

var actionWords = [...]string{actCall: "calls", actRun: "run", actReturn: "return", actDrop: "drop",
	actReject:  "reject",
	actTimeOut: "timeout", actWait: "wait", actTimer: "timer", actHeartbeat: "heartbeat", actStop: "stop",
	actStart:   "start",
	actUpgrade: "upgrade", actRest: "rest"}

// String returns the word for the action in a saved sequence.
func (a action) String() string { return actionWords[a] }

// Sequence is a list of steps, with the options needed to replay them.
type Sequence struct {
	// Name is the name of the sequence's file, for use in output and errors.
	Name      string
	steps     []step
	selfCalls bool
	failOn    Set[Problem]
}

// versionOf returns the oldest version of the format that can express steps. Version 2 added cycles, the choice of an
// outcall's answer, and users' calls to canisters that the application has created.
func (c *Codec) versionOf(steps []step) int {
	for i := range steps {
		if s := &steps[i]; s.cycles > 0 || s.answer > 0 || s.action == actCall && c.canister(s.canister) == nil {
			return 2
		}
	}
	return 1
}

// format returns the text of a sequence, with comments at its head.
func (c *Codec) format(s *Sequence, comments []string) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %d\n", formatName, c.versionOf(s.steps))
	for _, line := range comments {
		fmt.Fprintln(&b, strings.TrimRight("# "+oneLine(line), " "))
	}
	if s.selfCalls {
		b.WriteString("option self-calls\n")
	}
	if len(s.failOn) > 0 {
		fmt.Fprintf(&b, "option fail-on %s\n", s.failOn)
	}
	for _, line := range c.lines(s.steps) {
		b.WriteString(line + "\n")
	}
	return b.Bytes()
}

// lines returns a line for each step.
func (c *Codec) lines(steps []step) []string {
	lines, now := make([]string, len(steps)), versions{codec: c}
	for i := range steps {
		now.note(&steps[i])
		lines[i] = strconv.Itoa(steps[i].label) + " " + c.line(&steps[i], now.of(steps[i].canister))
	}
	return lines
}

func (c *Codec) line(s *step, methods *methodSet) string {
	words := []string{actionWords[s.action]}
	add := func(wanted bool, more ...string) {
		if wanted {
			words = append(words, more...)
		}
	}
	if s.action == actCall {
		words = []string{c.userName(s.caller), "calls"}
	}
	add(s.action == actWait, time.Duration(s.number).String())
	add(s.action == actCall || s.action.delivers(), methodText(s.canister, s.method))
	add(s.action >= actTimer && s.action <= actUpgrade, s.canister)
	add(s.action.delivers(), "of", strconv.Itoa(s.of))
	add(s.nth > 0, "number", strconv.Itoa(s.nth+1))
	add(s.action == actRun && s.number != 0, "seed", strconv.FormatInt(s.number, 10))
	add(s.answer > 0, "answer", strconv.Itoa(s.answer+1))
	add(s.cycles > 0, "cycles", strconv.FormatUint(s.cycles, 10))
	add(s.times > 0, "times", strconv.Itoa(s.times))
	add(s.trap, "trap")
	add(s.full > 0, "queue-full", strconv.Itoa(s.full))
	if s.action == actCall {
		words = append(words, c.argumentText(methods, s.method, s.arg))
	}
	return strings.Join(words, " ")
}

var plainMethod = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)

// isPlainName reports whether a method's name needs no quotes.
func isPlainName(name string) bool { return plainMethod.MatchString(name) }

// methodText returns CANISTER.METHOD, with the method in quotes unless its name is plain.
func methodText(canister, method string) string {
	if !isPlainName(method) {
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

	if text, err := candid.Decode(arg, fieldNames); err == nil {
		for _, candidate := range []string{c.readable(text), text} {
			if again, err := c.parseArgument(candidate, types); err == nil && bytes.Equal(again, arg) {
				return candidate
			}
		}
	}
	return strings.TrimSpace("hex " + hex.EncodeToString(arg))
}

// readableParts matches, in Candid text, a quoted string or a number's type annotation such as " : nat64".
var readableParts = regexp.MustCompile(`"(?:[^"\\]|\\.)*"| : (?:nat|int|float)[0-9]*`)

// readable returns Candid text without the types of numbers, and with names in place of known principals.
func (c *Codec) readable(text string) string {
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
