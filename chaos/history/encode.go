package history

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// The oldest and the newest version of the history file format.
const (
	oldestFormat = 1
	format       = 2
)

// fieldsOf returns the set of the event's non-zero fields.
func fieldsOf(e *Event) field {
	var set field
	add := func(f field, there bool) {
		if there {
			set |= f
		}
	}
	add(fRole, e.Role != 0)
	add(fClass, e.Class != 0)
	add(fOutcome, e.Outcome != 0)
	add(fNode, e.Node != 0)
	add(fPeer, e.Peer != 0)
	add(fSlot, e.Slot != 0)
	add(fClient, e.Client != 0)
	add(fFault, e.Fault != 0)
	add(fOp, e.Op != 0)
	add(fTerm, e.Term != 0)
	add(fIndex, e.Index != 0)
	add(fTo, e.To != 0)
	add(fRound, e.Round != 0)
	add(fRan, e.Ran != 0)
	add(fSession, e.Session != 0)
	add(fSequence, e.Sequence != 0)
	add(fCount, e.Count != 0)
	add(fRoot, e.Root != pagetrie.Hash{})
	add(fDigest, e.Digest != 0)
	add(fText, e.Text != "")
	add(fCommand, e.Command)
	add(fCaller, e.Caller != "")
	add(fData, e.Data != Value{})
	return set
}

// Validate returns an error if the event lacks a field that its kind requires, or has one that its kind forbids.
func (e *Event) Validate() error {
	if e.Kind == 0 || int(e.Kind) >= len(kindSpecs) {
		return fmt.Errorf("event of unknown kind %d", e.Kind)
	}
	spec, set := kindSpecs[e.Kind], fieldsOf(e)
	switch {
	case spec.must&^set != 0:
		return fmt.Errorf("event %s has no %s", e.Kind, fieldNames(spec.must&^set))
	case set&^(spec.must|spec.may) != 0:
		return fmt.Errorf("event %s must not have a %s", e.Kind, fieldNames(set&^(spec.must|spec.may)))
	case e.At < 0:
		return fmt.Errorf("event %s was %v before the run", e.Kind, -e.At)
	case e.Role > Leader || e.Class > StaleQuery || e.Outcome > Unknown:
		return fmt.Errorf("event %s: %s, %s, %s", e.Kind, e.Role, e.Class, e.Outcome)
	case e.To != 0 && e.To < e.Index && e.Kind != Started:
		return fmt.Errorf("event %s of indexes %d to %d", e.Kind, e.Index, e.To)
	case len(e.Text) > MaxText:
		return fmt.Errorf("event %s: text of %d bytes, at most %d are allowed", e.Kind, len(e.Text), MaxText)
	case len(e.Caller) > maxCaller:
		return fmt.Errorf("event %s: caller of %d bytes, at most %d are allowed", e.Kind, len(e.Caller), maxCaller)
	}
	if err := e.Data.validate(); err != nil {
		return fmt.Errorf("event %s: %w", e.Kind, err)
	}
	return nil
}

// maxCaller is the length of the longest principal's text.
const maxCaller = 63

// checkFormat returns an error if a history of the given format cannot hold the event.
func (e *Event) checkFormat(version int) error {
	if version == oldestFormat && (e.Kind > Inspected || fieldsOf(e) >= fCommand || e.Kind == Executed && e.Op != 0) {
		return fmt.Errorf("this event %s needs format %d, and the history has format %d", e.Kind, format, version)
	}
	return nil
}

var fieldWords = [...]string{"role", "class", "outcome", "node", "peer", "slot", "client", "fault", "op", "term", "index",
	"to", "round", "ran", "session", "seq", "count", "root", "digest", "text", "command", "caller", "data"}

func fieldNames(set field) string {
	text := ""
	for i, word := range fieldWords {
		if set&(1<<i) == 0 {
			continue
		}
		if text != "" {
			text += ", "
		}
		text += word
	}
	return text
}

// appendEvent appends the event's line. Members that are zero are left out.
func appendEvent(b []byte, e *Event) []byte {
	b = append(b, `{"at":`...)
	b = strconv.AppendInt(b, int64(e.At), 10)
	b = appendWord(b, "kind", e.Kind.String())
	if e.Role != 0 {
		b = appendWord(b, "role", e.Role.String())
	}
	if e.Class != 0 {
		b = appendWord(b, "class", e.Class.String())
	}
	if e.Outcome != 0 {
		b = appendWord(b, "outcome", e.Outcome.String())
	}
	if e.Command {
		b = append(b, `,"command":true`...)
	}
	for _, n := range [...]struct {
		name  string
		value uint64
	}{{"node", uint64(e.Node)}, {"peer", uint64(e.Peer)}, {"slot", uint64(e.Slot)}, {"client", uint64(e.Client)},
		{"fault", uint64(e.Fault)}, {"op", e.Op}, {"term", e.Term}, {"index", e.Index}, {"to", e.To}, {"round", e.Round},
		{"ran", e.Ran}, {"session", e.Session}, {"seq", e.Sequence}, {"count", e.Count}} {
		if n.value != 0 {
			b = append(append(append(b, `,"`...), n.name...), `":`...)
			b = strconv.AppendUint(b, n.value, 10)
		}
	}
	if e.Root != (pagetrie.Hash{}) {
		b = hex.AppendEncode(append(b, `,"root":"`...), e.Root[:])
		b = append(b, '"')
	}
	if e.Digest != 0 {
		var raw [8]byte
		binary.BigEndian.PutUint64(raw[:], uint64(e.Digest))
		b = hex.AppendEncode(append(b, `,"digest":"`...), raw[:])
		b = append(b, '"')
	}
	if e.Text != "" {
		b = appendText(append(b, `,"text":`...), e.Text)
	}
	if e.Caller != "" {
		b = appendText(append(b, `,"caller":`...), e.Caller)
	}
	return append(appendValue(b, e.Data), '}', '\n')
}

func appendWord(b []byte, name, word string) []byte {
	b = append(append(append(b, `,"`...), name...), `":"`...)
	return append(append(b, word...), '"')
}

// appendText appends a JSON string.
func appendText(b []byte, text string) []byte {
	for i := range len(text) {
		if c := text[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			quoted, err := json.Marshal(text)
			if err != nil {
				panic(err) // marshalling a string cannot fail
			}
			return append(b, quoted...)
		}
	}
	return append(append(append(b, '"'), text...), '"')
}

// maxCommandBytes bounds each command line in a header, as JSON, so that all three fit into MaxLine.
const maxCommandBytes = MaxLine / 4

// withShortCommands returns h without the commands that make its line too long: a shell takes longer arguments than a
// history does. A part of Rerun or Shrink would be another command, so they are left out whole.
func (h Header) withShortCommands() Header {
	if _, err := encodeHeader(h); err == nil {
		return h
	}

	// The names only change how counts read, so they go first.
	h.GoMethods = nil
	if _, err := encodeHeader(h); err == nil {
		return h
	}

	tooLong := func(command string) bool { return len(appendText(nil, command)) > maxCommandBytes }
	if tooLong(h.Command) {
		const shown = 200
		h.Command = strings.ToValidUTF8(h.Command[:shown], "") + " …"
	}
	if tooLong(h.Shrink) {
		h.Shrink = ""
	}
	if _, err := encodeHeader(h); err != nil && tooLong(h.Rerun) {
		h.Rerun = ""
	}
	return h
}

func encodeHeader(h Header) ([]byte, error) {
	line, err := json.Marshal(h)
	if err != nil {
		return nil, fmt.Errorf("encode header: %w", err)
	}
	if len(line) > MaxLine {
		return nil, fmt.Errorf("encode header: %d bytes, at most %d are allowed", len(line), MaxLine)
	}
	return append(line, '\n'), nil
}

// decodeHeader decodes and validates a header line. It checks the format first, since a later one may have unknown
// members.
func decodeHeader(text []byte) (h Header, err error) {
	var version struct {
		Format int `json:"format"`
	}
	if err := json.Unmarshal(text, &version); err != nil {
		return Header{}, err
	}
	if version.Format < oldestFormat || version.Format > format {
		return Header{}, fmt.Errorf("format %d, this program reads %d to %d", version.Format, oldestFormat, format)
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&h); err != nil {
		return Header{}, err
	}
	return h, h.validate()
}

func (h Header) validate() error {
	var errs []error
	if h.Format == oldestFormat && (h.Test != "" || h.Model) {
		errs = append(errs, fmt.Errorf("a test's history needs format %d, this one has format %d", format, h.Format))
	}
	if h.Replicas < 1 || h.Replicas > MaxReplicas {
		errs = append(errs, fmt.Errorf("%d replicas, 1 to %d are possible", h.Replicas, MaxReplicas))
	}
	for _, n := range h.Excused {
		if n < 1 || n > h.Replicas {
			errs = append(errs, fmt.Errorf("excused replica %d of %d", n, h.Replicas))
		}
	}
	return errors.Join(errs...)
}
