package workload

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/testdata"
)

// Limits of a workload file. They bound this process's memory; the cluster enforces its own limits on messages.
const (
	// MaxBytes is the maximum size of the file.
	MaxBytes = 64 << 20
	// MaxLines is the maximum number of message and generator lines.
	MaxLines = 100_000
	// MaxArgBytes is the maximum size of one message's argument, after decoding.
	MaxArgBytes = 2 << 20
	// MaxRepeat bounds "repeat" of a message and "count" of a generator.
	MaxRepeat = 1_000_000_000
	// MaxKeys bounds "keys" of a generator.
	MaxKeys = 1 << 20
	// MaxSkewedKeys bounds the keys of all skewed generators of a file together: each takes eight bytes.
	MaxSkewedKeys = 8 << 20
	// MaxValueBytes bounds "value_bytes" of a generator.
	MaxValueBytes = 1 << 20
	// MaxNameBytes is the maximum length of a canister's or method's name.
	MaxNameBytes = 256
)

// A Message is one call for a client to make. Arg may be shared with other messages and must not be changed.
type Message struct {
	Canister, Method string
	Arg              []byte
	Query            bool     // to be sent as a query, outside the log
	Change           fsm.Kind // if not 0, no method is called: the canister is stopped, started, upgraded …
	Caller           []byte   // the principal that calls; nil is the anonymous one
	// Signer, if not empty, names the test identity that signs the message as a request of the Internet Computer's
	// interface. Caller is then its principal, and Effective the principal of the canister that is called or managed.
	Signer    string
	Effective []byte

	route   *route
	upgrade canister.UpgradeOptions
	form    argumentForm
}

// argumentForm says how the Arg of a line was written.
type argumentForm uint8

const (
	asBytes argumentForm = iota
	asText               // it may be Candid, or JSON that the host converts for a Go package
	asArgs               // it is JSON that a Go package reads itself
)

// Replicated converts m to a state machine message without a session. An install or upgrade uses the canister's own
// module, which must be in modules.
func (m *Message) Replicated(modules []Module) (fsm.Message, error) {
	out := fsm.Message{Kind: fsm.KindUpdate, Canister: m.Canister, Method: m.Method, Arg: m.Arg, Caller: m.Caller}
	if m.Change == 0 {
		return out, nil
	}
	out = fsm.Message{Kind: m.Change, Canister: m.Canister, Caller: m.Caller, Memory: m.upgrade.Memory,
		SkipPreUpgrade: m.upgrade.SkipPreUpgrade}
	switch m.Change {
	case fsm.KindLimits:
		out.Arg = m.Arg
	case fsm.KindInstall, fsm.KindUpgrade, fsm.KindReinstall:
		i := slices.IndexFunc(modules, func(module Module) bool { return module.Name == m.Canister })
		if i < 0 {
			return out, wording.Errorf("%s of canister %s: its module is not known here", m.Change, m.Canister)
		}
		out.Module, out.Arg = modules[i].Wasm, modules[i].argument(m.Change)
		if m.Change == fsm.KindInstall {
			out.Extra = modules[i].Installation().Extra
		}
	}
	return out, nil
}

// Title returns a short label for the message, such as kv.put or bank-b:stop.
func (m *Message) Title() string {
	if m.Change != 0 {
		return m.Canister + ":" + m.Change.String()
	}
	return m.Canister + "." + m.Method
}

// A Workload is an endless sequence of messages. Each pass yields the file's messages with new random choices. Lines
// keep their order, except that adjacent generators are interleaved.
//
// For a given seed, message i is always the same and is computed in constant time. So any number of clients can share
// the sequence without coordination, and together they always send the same messages.
//
// A Workload is immutable and safe for concurrent use.
type Workload struct {
	name      string
	blocks    []block
	length    uint64 // number of messages in one pass over the file
	canisters []string
	// interfaces holds the Candid interface of each canister that has one. It is set by For.
	interfaces map[string]*candid.Description
	// goPackages has the canisters that are Go packages, and so take JSON. It is set by For.
	goPackages map[string]*Module
	// callers holds each canister's default caller. It is set by For.
	callers map[string][]byte
	// principals holds each canister's principal. It is nil unless the run installs them all (Load.Open).
	principals map[string][]byte
}

// A block is a part of a workload file: one line with a single message, or adjacent lines that generate messages. The
// messages of a block are shuffled together.
type block struct {
	start, length uint64 // the block's range of message positions within one pass
	parts         []part
}

// A part is one line of a block, with the range of the block's messages that it provides.
type part struct {
	start, length uint64 // range of positions within the block, before shuffling
	line          int
	caller        []byte // nil where the line names none
	source        messageSource
	route         *route // nil if the line's messages are sent directly
}

// A messageSource makes the messages of one line.
type messageSource interface {
	// message returns the line's nth message in one pass over the file. choices is a random source for that message
	// alone.
	message(n uint64, choices *randomChoices) Message
}

// embeddedLimits overrides the limits of canisters in built-in workloads, by workload and canister name. With the
// default limits, the canister "faulty", which loops until it runs out of fuel, would take seconds per message.
var embeddedLimits = map[[2]string]string{{"fuel", "faulty"}: "Fuel=300000"}

// Limits returns the limits of a canister in an embedded workload, as the text of a fsm.KindLimits message, or "" for
// the defaults.
func Limits(name, canister string) string { return embeddedLimits[[2]string{name, canister}] }

// Embedded returns a built-in workload. The error for an unknown name lists the valid names.
func Embedded(name string) (*Workload, error) {
	text, err := testdata.Workload(name)
	if err != nil {
		return nil, err
	}
	return Parse(bytes.NewReader(text), name)
}

// Default returns the demo workload: a key-value store, with occasional large memory writes.
func Default() *Workload {
	w, err := Embedded("demo")
	if err != nil {
		panic(err) // a test parses it
	}
	return w
}

// Name returns the name that was passed to Parse.
func (w *Workload) Name() string { return w.name }

// Len returns the number of messages in one pass, which is at least 1.
func (w *Workload) Len() uint64 { return w.length }

// Canisters lists the canisters that the messages call, sorted.
func (w *Workload) Canisters() []string { return slices.Clone(w.canisters) }

// Message returns the message at the given index of the seed's sequence.
func (w *Workload) Message(seed, index uint64) Message {
	pass, at := index/w.length, index%w.length
	b, found := slices.BinarySearchFunc(w.blocks, at, func(b block, at uint64) int {
		return compareRange(b.start, b.length, at)
	})
	if !found {
		panic(fmt.Sprintf("workload %s: message %d of %d is in no line", w.name, at, w.length))
	}
	m := w.blocks[b].message(mixSeeds(seed, pass, uint64(b)), at-w.blocks[b].start)
	m.Method = w.exported(m)
	if arg, err := w.encoded(m); err == nil { // otherwise the generated text is invalid Candid, which the canister will report
		m.Arg = arg
	}
	m = w.relayed(m)
	if m.form = asBytes; m.Caller == nil {
		m.Caller = w.callers[m.Canister]
	}
	return m
}

// Queries returns the first queries of the seed's sequence, including duplicates; the second argument limits their
// number. It searches only the first pass, and at most 4000 messages.
func (w *Workload) Queries(seed uint64, most int) []Message {
	var queries []Message
	for i := range min(w.length, 4000) {
		if len(queries) == most {
			break
		}
		if m := w.Message(seed, i); m.Query {
			queries = append(queries, m)
		}
	}
	return queries
}

// compareRange compares a range with a position, for binary search.
func compareRange(start, length, at uint64) int {
	switch {
	case at < start:
		return 1
	case at-start >= length:
		return -1
	default:
		return 0
	}
}

func (b *block) message(key, at uint64) Message {
	if len(b.parts) > 1 {
		at = shuffled(key, at, b.length)
	}
	i, _ := slices.BinarySearchFunc(b.parts, at, func(p part, at uint64) int {
		return compareRange(p.start, p.length, at)
	})
	p := &b.parts[i]
	n := at - p.start
	choices := newRandomChoices(mixSeeds(key, uint64(p.line), n))
	m := p.source.message(n, choices)
	if p.caller != nil {
		m.Caller = p.caller
	}
	if m.route = p.route; p.route != nil {
		p.route.chooseSigner(&m, choices)
	}
	return m
}

// add appends p to the last block if withLast is set, and otherwise to a new block.
func (w *Workload) add(p part, withLast bool) {
	if !withLast {
		w.blocks = append(w.blocks, block{start: w.length})
	}
	last := &w.blocks[len(w.blocks)-1]
	p.start = last.length
	last.parts = append(last.parts, p)
	last.length += p.length
	w.length += p.length
}

// Messages is a client's source of messages: a *Stream, or the result of Probe. It is not safe for concurrent use.
type Messages interface {
	Next() Message
}

// A Stream is one client's share of a workload's sequence. It is not safe for concurrent use.
type Stream struct {
	workload         *Workload
	seed, next, step uint64
}

// Stream returns one client's share of the endless sequence: the messages whose index modulo clients equals client. All
// clients of a run must use the same seed.
//
// Preconditions: 0 <= client < clients.
func (w *Workload) Stream(seed uint64, client, clients int) *Stream {
	if client < 0 || client >= clients {
		panic(fmt.Sprintf("workload %s: client %d of %d", w.name, client, clients))
	}
	return &Stream{workload: w, seed: seed, next: uint64(client), step: uint64(clients)}
}

// Index returns the position in the workload of the message that Next will return. It is at least Workload.Len once the
// client has finished its share of the first pass.
func (s *Stream) Index() uint64 { return s.next }

// Next returns the client's next message.
func (s *Stream) Next() Message {
	m := s.workload.Message(s.seed, s.next)
	s.next += s.step
	return m
}
