package workload

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// maxFaults is the number of errors in one file after which parsing stops.
const maxFaults = 10

// Parse reads a workload in JSON Lines, each line a message or a generator (see docs/reference/workloads.md). It skips
// empty lines and lines that begin with #. On failure it returns no Workload and up to ten errors, one per line, each
// prefixed with the name: "demo.jsonl:3: ...".
func Parse(r io.Reader, name string) (*Workload, error) {
	text, err := io.ReadAll(io.LimitReader(r, MaxBytes+1))
	if err != nil {
		return nil, fmt.Errorf("read workload %s: %w", name, err)
	}
	if len(text) > MaxBytes {
		return nil, fmt.Errorf("%s: the file has more than %d bytes", name, MaxBytes)
	}
	p := parser{workload: &Workload{name: name}, canisters: map[string]bool{}}
	if text, err = io.ReadAll(textfile.NewReader(bytes.NewReader(text))); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	for line := range bytes.Lines(text) {
		p.line++
		if p.readLine(bytes.TrimSpace(line)); p.full() {
			break
		}
	}
	return p.finish()
}

type parser struct {
	workload     *Workload
	canisters    map[string]bool
	line         int // from 1
	lines        int // number of message and generator lines so far
	skewedKeys   uint64
	inGenerators bool
	faults       []error
}

func (p *parser) fault(err error) {
	p.faults = append(p.faults, fmt.Errorf("%s:%d: %w", p.workload.name, p.line, err))
}

// full reports whether parsing should stop, and if so records the reason as an error.
func (p *parser) full() bool {
	switch {
	case p.lines > MaxLines:
		p.fault(fmt.Errorf("more than %d messages and generators", MaxLines))
		return true
	case len(p.faults) >= maxFaults:
		p.faults = append(p.faults[:maxFaults], fmt.Errorf("%s: and maybe more; reading stopped at line %d", p.workload.name, p.line))
		return true
	default:
		return false
	}
}

func (p *parser) finish() (*Workload, error) {
	if len(p.faults) > 0 {
		return nil, errors.Join(p.faults...)
	}
	if p.lines == 0 {
		return nil, fmt.Errorf("%s: no message in the file", p.workload.name)
	}
	p.workload.canisters = slices.Sorted(maps.Keys(p.canisters))
	return p.workload, nil
}

func (p *parser) readLine(text []byte) {
	if len(text) == 0 || text[0] == '#' {
		return
	}
	p.lines++
	if !utf8.Valid(text) {
		p.fault(errors.New(`not UTF-8 text; arguments of other bytes are written as "hex" or "base64"`))
		return
	}
	f, err := parseJSONFields(text)
	if err != nil {
		p.fault(err)
		return
	}
	caller, isGenerator := readCaller(f), f.has("generate")
	var added part
	if isGenerator {
		added = p.readGenerator(f)
	} else {
		added = p.readMessage(f)
	}
	for _, fault := range f.faults {
		p.fault(fault)
	}
	if len(f.faults) == 0 {
		added.line, added.caller = p.line, caller
		p.workload.add(added, isGenerator && p.inGenerators)
		p.inGenerators = isGenerator
	}
}

// readMessage reads a line such as {"canister":"kv","method":"put","text":"a=1","repeat":3}.
func (p *parser) readMessage(f *jsonFields) part {
	m := Message{Canister: f.name("canister", ""), Method: f.name("method", ""), Query: f.flag("query")}
	m.Arg, m.form = readArgument(f)
	repeat := f.number(numberField{name: "repeat", otherwise: 1, min: 1, max: MaxRepeat})
	r := p.readRoute(f)
	f.unknown("a message")
	p.canisters[m.Canister] = true
	return part{length: repeat, source: fixedSource{m}, route: r}
}

// readCaller reads the principal that sends a line's messages. It returns nil if the line names none.
func readCaller(f *jsonFields) []byte {
	text := f.text("caller", "")
	if !f.has("caller") {
		return nil
	}
	caller, err := fsm.ParseCaller(text)
	if err != nil {
		f.fault("field %q: %w", "caller", err)
	}
	return caller
}

// readArgument reads the argument in one of its encodings. The default is empty.
func readArgument(f *jsonFields) (argument []byte, form argumentForm) {
	spellings := []struct {
		name   string
		decode func(string) ([]byte, error)
	}{
		{"text", func(s string) ([]byte, error) { return []byte(s), nil }},
		{"hex", hex.DecodeString},
		{"base64", base64.StdEncoding.DecodeString},
	}
	var given []string
	if args, isGiven := f.arguments("args"); isGiven {
		given = append(given, "args")
		argument, form = []byte(args), asArgs
	}
	if f.has("text") {
		form = asText
	}
	for _, spelling := range spellings {
		text := f.text(spelling.name, "")
		if !f.has(spelling.name) {
			continue
		}
		given = append(given, spelling.name)
		decoded, err := spelling.decode(text)
		if err != nil {
			f.fault("field %q: %w", spelling.name, err)
		}
		argument = decoded
	}
	if len(given) > 1 {
		f.fault("%s are given; only one of args, text, hex and base64 may be", strings.Join(given, " and "))
	}
	if len(argument) > MaxArgBytes {
		f.fault("the argument is %d bytes long; at most %d are allowed", len(argument), MaxArgBytes)
	}
	return argument, form
}
