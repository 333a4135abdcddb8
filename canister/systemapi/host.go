package systemapi

import (
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"
	"strings"
	"unicode/utf8"
)

// Limits, in bytes, on the text of a trap and on one entry of a canister's log.
const (
	MaxTrapText = 2 << 10
	maxLogText  = 16 << 10
)

// callCost is the fixed cost of a host call, as an argument for Host.charge, which converts 16 bytes to one unit of
// fuel. That makes 100 units, since a call takes about as long as 100 instructions.
const callCost = 1600

// alignedRules is the first rule set under which the System API follows the Internet Computer's replica in the details
// that package fsm lists at Rules5.
const alignedRules = 5

// Limits holds the replicated limits that host functions enforce.
type Limits struct {
	Rules      uint64 // the rule set of the canister, 0 for the first
	ReplyBytes uint64 // maximum size of a reply, a reject message or a call's argument
	// WrittenPageCost is the extra charge when an execution first writes a page of stable memory, in sixteenths of a
	// unit of fuel.
	WrittenPageCost uint64
	CopyWeight      uint64 // units of fuel per 16 bytes copied; 0 means 1
}

// Host is the state of one instance's host functions: the running execution, its effects so far, and access to memory
// and fuel. It is not safe for concurrent use.
type Host struct {
	machine Machine
	limits  Limits
	x       Execution
	stopped error // why a host function stopped the execution

	effects   Effects
	call      *Call // the outgoing call between call_new and call_perform
	callBytes uint64
	callsTo   map[string]int // the number of effects.Calls by callee; nil until queuedFor needs it
	random    *rand.ChaCha8
	words     words
	unlogged  []byte // output that is not logged yet because its line is incomplete
	certified []byte // the data certificate; nil until it is first needed

	cyclesSent Cycles // total cycles attached to effects.Calls
	clockReads int
}

// Machine is the interface through which host functions access the running instance.
type Machine interface {
	// Memory returns the linear memory. The slice is valid until the canister's code resumes.
	Memory() []byte
	Fuel() (uint64, error)
	SetFuel(uint64) error
	// Clock returns the time at which the canister's last sleep ended, in nanoseconds since 1970, or 0 if it has never
	// slept. A sleep takes no real time, so this may be later than the round's time.
	Clock() int64
	SetClock(int64) error
	Stable() StableMemory
}

// StableMemory is a canister's stable memory: storage that is separate from linear memory and survives upgrades.
type StableMemory interface {
	Pages() uint64 // the size, in 64 KiB pages
	// Grow adds the given number of zeroed pages. It returns false if that would exceed the replicated limit.
	Grow(pages uint64) bool
	// Read copies the bytes at offset into dst. For both Read and Write, the range must lie within the memory.
	Read(dst []byte, offset uint64)
	// Write copies src to offset. It returns a Trap if the execution has written too many pages.
	Write(offset uint64, src []byte) error
}

// NewHost makes the host of an instance.
func NewHost(m Machine, l Limits) *Host { return &Host{machine: m, limits: l} }

// Start resets the host for the execution x. certified is the canister's current certified data
// (ic0.certified_data_set).
func (h *Host) Start(x Execution, certified []byte) {
	machine, limits := h.machine, h.limits
	*h = Host{machine: machine, limits: limits, x: x}
	h.effects.CertifiedData = certified
	if x.Occasion == InTask {
		h.x.Env.Caller = nil // a task's caller is the management canister, whose principal is empty
	}
}

// Effects returns the side effects of the execution so far.
func (h *Host) Effects() Effects { return h.effects }

// ClockReads returns how often the execution has read a clock so far. The first use of random numbers counts as a read,
// since they too differ from round to round.
func (h *Host) ClockReads() int { return h.clockReads }

// UsedRandom reports whether the execution has used random numbers so far.
func (h *Host) UsedRandom() bool { return h.random != nil }

// Stopped returns the error with which a host function stopped the execution: a Trap or a host failure.
func (h *Host) Stopped() error { return h.stopped }

// Dispatch runs a host function for the canister. If it returns an error, the caller must abort the execution, and
// Stopped then returns that error.
func (h *Host) Dispatch(f *Func, args []uint64) (uint64, error) {
	var result uint64
	err := h.charge(callCost)
	switch {
	case err != nil:
	case !f.allows(h.x.Occasion, h.limits.Rules):
		err = trapf("%s.%s may not be called from %s", f.Module, f.Name, h.x.Occasion)
	default:
		result, err = f.call(h, args)
	}
	if err != nil {
		h.stopped = err
	}
	return result, err
}

// slice returns size bytes of memory at ptr. They are valid until the host function returns.
func (h *Host) slice(ptr, size uint64) ([]byte, error) {
	mem := h.machine.Memory()
	if ptr > uint64(len(mem)) || size > uint64(len(mem))-ptr {
		return nil, trapf("%d bytes at %d are outside the memory of %d bytes", size, ptr, len(mem))
	}
	return mem[ptr : ptr+size : ptr+size], nil
}

// copying returns the argument for charge that pays for copying size bytes: size scaled by Limits.CopyWeight. size must
// not exceed the memory's size, so that the product cannot overflow.
func (h *Host) copying(size uint64) uint64 { return size * max(1, h.limits.CopyWeight) }

// charge deducts one unit of fuel for every 16 bytes of length. It returns ErrOutOfFuel if too little fuel remains.
func (h *Host) charge(length uint64) error {
	cost := length / 16
	if cost == 0 {
		return nil
	}
	fuel, err := h.machine.Fuel()
	if err != nil {
		return err
	}
	if fuel < cost {
		if err := h.machine.SetFuel(0); err != nil {
			return err
		}
		return ErrOutOfFuel
	}
	return h.machine.SetFuel(fuel - cost)
}

// bytes is like slice, but charges fuel for the bytes.
func (h *Host) bytes(ptr, size uint64) ([]byte, error) {
	mem, err := h.slice(ptr, size)
	if err != nil {
		return nil, err
	}
	return mem, h.charge(h.copying(size))
}

// utf8 reads a string that must be valid UTF-8. what names it in a trap.
func (h *Host) utf8(ptr, size uint64, what string) (string, error) {
	mem, err := h.bytes(ptr, size)
	if err != nil {
		return "", err
	}
	if !utf8.Valid(mem) {
		return "", trapf("%s is not UTF-8", what)
	}
	return string(mem), nil
}

// copyOut writes src[offset:offset+size] into memory at dst, as every *_copy
// function of the System API does.
func (h *Host) copyOut(src []byte, dst, offset, size uint64) error {
	if offset > uint64(len(src)) || size > uint64(len(src))-offset {
		return trapf("%d bytes at %d are outside the data of %d bytes", size, offset, len(src))
	}
	mem, err := h.bytes(dst, size)
	if err != nil {
		return err
	}
	copy(mem, src[offset:offset+size])
	return nil
}

// text reads a diagnostic string from the canister, truncated to the memory and to limit bytes.
func (h *Host) text(ptr, size uint64, limit int) string {
	mem := h.machine.Memory()
	if ptr > uint64(len(mem)) {
		return ""
	}
	size = min(size, uint64(len(mem))-ptr, uint64(limit))
	return CleanText(string(mem[ptr:ptr+size]), limit)
}

// CleanText returns the text as valid UTF-8, truncated to limit bytes.
func CleanText(s string, limit int) string {
	if !utf8.ValidString(s) { // many times faster than the scan of ToValidUTF8
		s = strings.ToValidUTF8(s, "\uFFFD")
	}
	if len(s) <= limit {
		return s
	}
	for limit > 0 && !utf8.RuneStart(s[limit]) {
		limit--
	}
	return s[:limit]
}

func (h *Host) print(text string) {
	if h.x.Env.Log != nil && text != "" {
		h.FlushLog()
		h.x.Env.Log(text)
	}
}

// now returns the canister's clock: the round's time, unless a wait has advanced it further. It never goes back.
func (h *Host) now() int64 {
	h.clockReads++
	return max(h.x.Env.Time, h.machine.Clock())
}

// rand returns the execution's source of randomness.
func (h *Host) rand() *rand.ChaCha8 {
	if h.random == nil {
		h.clockReads++
		e := &h.x.Env
		b := []byte("lockstep/random/2\n")
		for _, v := range []uint64{e.Canister, e.Round, e.Message, uint64(h.x.Occasion), uint64(h.x.Step)} {
			b = binary.LittleEndian.AppendUint64(b, v)
		}
		h.random = rand.NewChaCha8(sha256.Sum256(append(b, e.Seed[:]...)))
	}
	return h.random
}
