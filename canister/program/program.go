package program

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
)

// Version identifies how this package instruments modules. Modules prepared by different versions may differ in fuel
// and stack depth, so all replicas must use the same version for a round.
const Version = 3

// ModuleHash is the SHA-256 of a module's original bytes. A gzipped module is hashed in compressed form.
type ModuleHash [sha256.Size]byte

func (h ModuleHash) String() string { return hex.EncodeToString(h[:]) }

// Names that preparation adds to a module. No original export may start with
// reservedPrefix.
const (
	reservedPrefix = "lockstep:"
	MemoryExport   = reservedPrefix + "memory"
	DepthExport    = reservedPrefix + "depth"
	StartExport    = reservedPrefix + "start"
	CallbackExport = reservedPrefix + "callback"
)

// The export names of the entry points.
const (
	InitExport        = "canister_init"
	PreUpgradeExport  = "canister_pre_upgrade"
	PostUpgradeExport = "canister_post_upgrade"
	InspectExport     = "canister_inspect_message"
	HeartbeatExport   = "canister_heartbeat"
	TimerExport       = "canister_global_timer"
	LowMemoryExport   = "canister_on_low_wasm_memory"
	InitializeExport  = "_initialize" // the initialization function of a WASI reactor (a library module)
)

// Prefixes of the custom sections that hold a module's metadata, as the Internet Computer's toolchains write them. The
// rest of the section name is the metadata's name.
const (
	PublicSection  = "icp:public "
	PrivateSection = "icp:private "
)

const keepMemorySection = PrivateSection + "enhanced-orthogonal-persistence"

// GoMetadata names the public metadata section that marks a module as a Go package that `cluster build` has built. It
// lists the import paths of the packages outside the standard library, one on each line.
const GoMetadata = "lockstep:go"

// ClockReadsSection names the section in which a Go package's module declares how often its own runtime reads the clock
// in a query. If a query has read it exactly that often, its answer does not depend on the time. Modules of releases up
// to 0.10 lack the section.
const ClockReadsSection = PrivateSection + "lockstep:go:clock-reads"

// Metadata returns the named metadata section, such as candid:service. A public section takes precedence over a private
// one. ok is false if there is neither.
func (p *Program) Metadata(name string) (contents []byte, ok bool) {
	for _, prefix := range []string{PublicSection, PrivateSection} {
		if contents, ok = p.Sections[prefix+name]; ok {
			return contents, true
		}
	}
	return nil, false
}

// MethodKind is how a method may be called.
type MethodKind uint8

// The kinds of methods.
const (
	Update MethodKind = iota + 1
	Query
	CompositeQuery
)

// GrowFailed is the value that a prepared module stores in its stack depth global (DepthExport) before it traps, if
// memory.grow failed although the new size was within the memory's limit. It means that the host is out of memory.
const GrowFailed = 0xffffffff

// GlobalExport returns the reserved export name of the i-th global of Program.Globals.
func GlobalExport(i int) string { return reservedPrefix + "global " + strconv.Itoa(i) }

// Segment is an active data segment. Bytes are written to memory at Offset when the canister is installed.
type Segment struct {
	Offset uint64
	Bytes  []byte
}

// Program is a prepared module. It is immutable; slices must not be changed.
type Program struct {
	Hash     ModuleHash
	Original []byte // the module as given to Prepare, possibly gzipped; not a copy
	Binary   []byte // Original, decompressed
	// Wasm is the rewritten module. Fuel is counted on its instructions; the engine runs the result of Metered, which
	// adds the counter.
	Wasm    []byte
	Updates []string // names of update methods, sorted
	Queries []string // names of query methods, sorted
	// CompositeQueries are names of query methods that may call others, sorted.
	CompositeQueries []string
	Globals          []ValType // every mutable global, in order of index; the clock, if any, is last

	HasMemory bool
	MemoryMin uint64 // initial size of the memory, in 64 KiB pages
	MemoryMax uint64 // maximum size in 64 KiB pages, capped by Config.MemoryPages
	Wide      bool   // the memory is a 64-bit one

	// HasTable reports whether the module's first table holds functions. If so, Prepare adds CallbackExport. That
	// function takes an index into the first table and an argument, both as i64, and calls the table entry with the
	// argument converted to the memory's address type.
	HasTable bool
	// KeepMemory reports whether the module asks to keep the old module's memory in an upgrade (Motoko's enhanced
	// orthogonal persistence).
	KeepMemory bool
	// Sections are the custom sections that begin with PublicSection or
	// PrivateSection, by whole name.
	Sections map[string][]byte

	// HasClock reports whether the module can sleep, and so has a clock. The clock is the last of Globals, an i64 that
	// Prepare adds. Sleeping takes no real time: it sets this global to the time at which the sleep ends.
	HasClock bool

	Segments []Segment
	Config   Config // the Config given to Prepare, without its func fields

	entries map[string]bool
	methods map[string]method
	weights []uint32 // the stack weight of each function, by index; 0 if it is imported or not counted
}

type method struct {
	kind   MethodKind
	export string
}

// Has reports whether the program exports the entry, which is StartExport or an entry point.
func (p *Program) Has(entry string) bool { return p.entries[entry] }

// Method returns a method's kind and export name. The kind is 0 if there is no such method.
func (p *Program) Method(name string) (MethodKind, string) {
	m := p.methods[name]
	return m.kind, m.export
}

// Callable returns the number of methods.
func (p *Program) Callable() int { return len(p.Updates) + len(p.Queries) + len(p.CompositeQueries) }

// Config holds the replicated limits and rules that are compiled into a prepared module.
type Config struct {
	MemoryPages uint64 // limit on a memory, 64 KiB pages, at most 65536
	StackUnits  uint32 // limit on the call stack's total weight (weight.go), at most MaxStackUnits
	// BulkUnits is the fuel that memory.copy, memory.fill and memory.init spend for each 128 bytes. Lower values,
	// including 0, mean the cost of the counting loop: 5, or 7 for 64-bit lengths.
	BulkUnits uint32

	// Rules is the number of the replicated rule set; 0 means the first. From rule set 2 on, modules may be gzipped
	// (unpack.go), and a function whose estimated compile work exceeds the limit gets a second, more precise estimate
	// (work.go).
	Rules uint64

	// Imports returns the type of a host function, or false if there is none. wide selects the functions for 64-bit
	// memories.
	Imports func(module, name string, wide bool) (FuncType, bool)
	// Advice returns a hint about an unknown import, or "". It may be nil.
	Advice func(module, name string, wide bool) string
	// Waits reports whether a host function can advance the canister's clock. It may be nil.
	Waits func(module, name string) bool
}

// Prepare decodes, checks and rewrites a module. Every error is a *Refusal.
//
// Preconditions: cfg is within its limits. Cost: a few passes over the module.
func Prepare(wasm []byte, cfg Config) (*Program, error) {
	binary, err := unpack(wasm, cfg.Rules)
	if err != nil {
		return nil, err
	}
	m, err := decode(binary)
	if err != nil {
		return nil, err
	}
	m.rules = cfg.Rules
	if err := m.checkImports(cfg); err != nil {
		return nil, err
	}
	if err := m.checkGlobals(); err != nil {
		return nil, err
	}
	p := &Program{Hash: sha256.Sum256(wasm), Original: wasm, Binary: binary, Wide: m.wide(), Sections: m.custom,
		entries: make(map[string]bool), methods: make(map[string]method)}
	_, p.KeepMemory = m.custom[keepMemorySection]
	p.HasTable = len(m.tables) > 0 && m.tables[0].ref == FuncRef
	p.Config = Config{MemoryPages: cfg.MemoryPages, StackUnits: cfg.StackUnits, BulkUnits: cfg.BulkUnits, Rules: cfg.Rules}
	for _, imp := range m.imports {
		p.HasClock = p.HasClock || cfg.Waits != nil && cfg.Waits(imp.module, imp.name)
	}
	if err := m.checkExports(p); err != nil {
		return nil, err
	}
	if err := m.limitMemory(p); err != nil {
		return nil, err
	}
	if err := m.collectSegments(p); err != nil {
		return nil, err
	}
	p.Wasm, err = m.rewrite(p)
	if err != nil {
		return nil, err
	}
	return p, nil
}

func (m *module) checkGlobals() error {
	for i, g := range m.globals {
		if g.mutable && g.typ.isRef() {
			return &Refusal{Section: "global", Offset: g.offset, Reason: "mutable global " + strconv.Itoa(i) +
				" is of type " + g.typ.String() + ": references cannot be part of the state"}
		}
	}
	return nil
}

// limitMemory computes the memory's minimum and maximum size under the replicated limit.
func (m *module) limitMemory(p *Program) error {
	if m.memory == nil {
		return nil
	}
	p.HasMemory, p.MemoryMin, p.MemoryMax = true, m.memory.min, p.Config.MemoryPages
	if m.memory.hasMax {
		p.MemoryMax = min(p.MemoryMax, m.memory.max)
	}
	if p.MemoryMin > p.MemoryMax {
		return refuse("memory", "%d pages of 64 KiB at start, the limit is %d: build with a smaller initial memory, or raise the limit MemoryBytes", p.MemoryMin, p.MemoryMax)
	}
	return nil
}

// collectSegments checks that the active data segments fit the initial memory, and appends the non-empty ones to
// p.Segments. They are written to memory when the canister is installed.
func (m *module) collectSegments(p *Program) error {
	p.Segments = slices.Grow(p.Segments, len(m.segments))
	for _, seg := range m.segments {
		if seg.passive {
			continue
		}
		offset, err := m.offsetOf(seg)
		if err != nil {
			return err
		}
		if !p.HasMemory {
			return &Refusal{Section: "data", Offset: seg.at, Reason: "active segment in a module without memory"}
		}
		if size := p.MemoryMin << 16; offset > size || uint64(len(seg.bytes)) > size-offset {
			return &Refusal{Section: "data", Offset: seg.at, Reason: "active segment of " + strconv.Itoa(len(seg.bytes)) +
				" bytes at " + strconv.FormatUint(offset, 10) + " lies outside the memory of " + strconv.FormatUint(p.MemoryMin, 10) + " pages of 64 KiB"}
		}
		if len(seg.bytes) > 0 {
			p.Segments = append(p.Segments, Segment{Offset: offset, Bytes: seg.bytes})
		}
	}
	return nil
}
