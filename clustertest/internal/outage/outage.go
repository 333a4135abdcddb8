package outage

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Kind is what an outage does. Its text is that of Options.Without, Client.Fault and saved cases.
type Kind string

const (
	// Refuse refuses the caller's new connections.
	Refuse Kind = "refuse"
	// Late holds back one request, which arrives even if its caller has given up. Within an exchange, it holds
	// back the chunk or the reply with which it begins.
	Late Kind = "late"
	// LoseReplies lets requests run, and resets their connections.
	LoseReplies Kind = "lose-replies"
	// CutAfter lets one request arrive, and then holds back all traffic.
	CutAfter Kind = "cut-after"
	// CrashAfter lets one request arrive, and crashes the process before the reply.
	CrashAfter Kind = "crash-after"
	// CutCrash holds back all traffic, and crashes the process at its end.
	CutCrash Kind = "cut-crash"
	// Freeze keeps the process from acting on its replies.
	Freeze Kind = "freeze"
	// Stop tells the process to stop, as SIGTERM does, and crashes it at its end. Requests still pass.
	Stop Kind = "stop"
)

// Kinds lists all kinds.
var Kinds = []Kind{Refuse, Late, LoseReplies, CutAfter, CrashAfter, CutCrash, Freeze, Stop}

// Validate returns an error if k is not among Kinds.
func (k Kind) Validate() error {
	if !slices.Contains(Kinds, k) {
		return fmt.Errorf("invalid kind of outage %q: want one of %v", k, Kinds)
	}
	return nil
}

// Crashes reports whether the kind ends its process.
func (k Kind) Crashes() bool { return k == CrashAfter || k == CutCrash || k == Stop }

// NeedsProcess reports whether the kind cannot strike an ordinary client.
func (k Kind) NeedsProcess() bool { return k.Crashes() || k == Freeze }

// Mix returns the kinds that a seed uses, out of the allowed ones. Every other seed has only one or two, in turn. A bug
// that needs one kind at one call then gets many more attempts. Stop takes no turn, since it displaces no other kind.
func Mix(seed uint64, allowed []Kind) []Kind {
	inTurn := withoutStop(allowed)
	n := uint64(len(inTurn))
	if seed%2 == 1 || n == 0 {
		return allowed
	}

	kinds := []Kind{inTurn[seed/2%n]}
	if random := rand.New(rand.NewPCG(seed, 0)); random.IntN(2) == 0 {
		kinds = append(kinds, inTurn[random.Uint64N(n)])
	}
	return slices.Compact(kinds)
}

func withoutStop(kinds []Kind) []Kind {
	return slices.DeleteFunc(slices.Clone(kinds), func(k Kind) bool { return k == Stop })
}

// Outage is a fault of one caller. It begins with the first matching call from At on.
type Outage struct {
	Kind Kind `json:"kind"`
	// Process is Caller.Name, and Call the name of a call. "" matches all.
	Process string `json:"process,omitempty"`
	Call    string `json:"call,omitempty"`
	// At counts from the start of the test's function.
	At time.Duration `json:"at_ns"`
	// For is 0 for a scripted outage that lasts until it is ended.
	For time.Duration `json:"for_ns"`
}

// The limits of Outage.For.
const minLength, maxLength = time.Millisecond, time.Hour

// Validate returns an error if o cannot be in a saved case.
func (o Outage) Validate() error {
	switch {
	case o.For < minLength || o.For > maxLength:
		return fmt.Errorf("invalid length %v of an outage: want %v to %v", o.For, minLength, maxLength)
	case o.At < 0:
		return errors.New("the time of an outage is negative")
	}
	return o.Kind.Validate()
}

// matches reports whether a call can begin o. The call "POST /jobs" also matches "/jobs".
func (o Outage) matches(c Caller, call string) bool {
	isCaller := (o.Process == "" || o.Process == c.Name) && (c.IsProcess || !o.Kind.NeedsProcess())
	return isCaller && (o.Call == "" || o.Call == call || strings.HasSuffix(call, " "+o.Call))
}

var descriptions = map[Kind]string{
	Refuse:      "its connections are refused %[1]s, from %[2]s on",
	Late:        "the network holds back one message of %[2]s %[1]s",
	LoseReplies: "its requests arrive but their replies are lost %[1]s, from %[2]s on",
	CutAfter:    "with %[2]s under way, nothing more passes %[1]s",
	CrashAfter:  "with %[2]s under way, the process will crash",
	CutCrash:    "nothing passes %[1]s, from %[2]s on, and then the process will crash",
	Freeze:      "with %[2]s under way, the process stands still %[1]s",
	Stop:        "after %[2]s, the process will be told to stop, and lives on %[1]s",
}

// String describes an outage that has struck, without its caller.
func (o Outage) String() string {
	length := "until the test ends that"
	if o.For > 0 {
		length = fmt.Sprintf("for %.3fs", o.For.Seconds())
	}
	if o.For > 0 && o.Kind == Late { // see Active.Hurry
		length += " at most"
	}
	return fmt.Sprintf("OUTAGE %s: ", o.Kind) + fmt.Sprintf(descriptions[o.Kind], length, o.Call)
}

// Parse reads "[for LENGTH] KIND [process=NAME] [call=CALL]". isOutage is false if the text has none of the Kinds in
// that place.
func Parse(text string) (o Outage, isOutage bool, err error) {
	words, length := strings.Fields(text), ""
	if len(words) > 2 && words[0] == "for" {
		length, words = words[1], words[2:]
	}
	if len(words) == 0 || !slices.Contains(Kinds, Kind(words[0])) {
		return o, false, nil
	}
	o.Kind = Kind(words[0])

	for _, word := range words[1:] {
		switch key, value, _ := strings.Cut(word, "="); {
		case key == "process" && value != "" && o.Process == "":
			o.Process = value
		case key == "call" && value != "" && o.Call == "":
			o.Call = value
		default:
			return o, true, fmt.Errorf("unexpected %q: want process=NAME and call=METHOD, each at most once", word)
		}
	}

	if length != "" {
		o.For, err = time.ParseDuration(length)
		err = cmp.Or(err, o.Validate())
	}
	return o, true, err
}
