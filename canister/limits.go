package canister

import (
	"errors"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/memstore"
)

// Limits is the part of the replicated configuration that bounds a canister. Zero fields do not get defaults;
// DefaultLimits returns values to start from.
type Limits struct {
	// MemoryBytes bounds linear memory: a multiple of 64 KiB, at most 4 GiB.
	MemoryBytes uint64
	// StableBytes bounds stable memory: a multiple of 64 KiB, at most 64 GiB; 0 for none. Whatever the limit, one
	// execution can write at most 512 MiB of it, and an upgrade 2 GiB.
	StableBytes uint64
	// Fuel is the fuel limit of one update or query, and InstallFuel that of one installation or upgrade. A unit of
	// fuel is about one instruction. Both must be at least 1.
	Fuel        uint64
	InstallFuel uint64
	// ReplyBytes bounds a reply, the message of a reject and the argument of a call to another canister: 1 byte to 64
	// MiB. Env.QueryReplyBytes and Env.CallBytes may allow more.
	ReplyBytes uint64
	// StackUnits bounds the depth of the Wasm call stack, as the sum of the weights of the active functions. A weight
	// is an engine-independent estimate of a frame's size (see program/weight.go). The range is 1024 to
	// program.MaxStackUnits.
	StackUnits uint64
}

const (
	maxReplyBytes  = 64 << 20
	maxStableBytes = 64 << 30
)

// DefaultLimits returns the Internet Computer's size limits, with fuel for a few seconds of execution. A round waits
// for its longest execution, so an endless canister_init stalls a cluster for 2 to 4 s. Installing a TypeScript
// canister takes 940 million units; Motoko and Go need under 5 million. Raise InstallFuel for an upgrade that writes
// hundreds of megabytes to stable memory.
func DefaultLimits() Limits {
	return Limits{
		MemoryBytes: 4 << 30,
		StableBytes: 8 << 30,
		Fuel:        4_000_000_000,
		InstallFuel: 8_000_000_000,
		ReplyBytes:  2 << 20,
		StackUnits:  program.MaxStackUnits,
	}
}

// Validate reports every field that is out of bounds.
func (l Limits) Validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, frozen.Errorf(format, args...))
		}
	}
	check(l.MemoryBytes%memstore.WasmPageSize == 0, "MemoryBytes %d is not a multiple of 64 KiB", l.MemoryBytes)
	check(l.MemoryBytes <= 4<<30, "MemoryBytes %d is over 4 GiB", l.MemoryBytes)
	check(l.StableBytes%memstore.WasmPageSize == 0, "StableBytes %d is not a multiple of 64 KiB", l.StableBytes)
	check(l.StableBytes <= maxStableBytes, "StableBytes %d is over 64 GiB", l.StableBytes)
	check(l.Fuel >= 1 && l.Fuel <= 1<<62, "Fuel %d is not within 1 and 1<<62", l.Fuel)
	check(l.InstallFuel >= 1 && l.InstallFuel <= 1<<62, "InstallFuel %d is not within 1 and 1<<62", l.InstallFuel)
	check(l.ReplyBytes >= 1 && l.ReplyBytes <= maxReplyBytes, "ReplyBytes %d is not within 1 and 64 MiB", l.ReplyBytes)
	check(l.StackUnits >= 1024 && l.StackUnits <= program.MaxStackUnits,
		"StackUnits %d is not within 1024 and %d", l.StackUnits, program.MaxStackUnits)
	return errors.Join(errs...)
}

// shape returns the limits and rules that are compiled into a prepared module.
func (c Config) shape() program.Config {
	return program.Config{MemoryPages: c.Limits.MemoryBytes / memstore.WasmPageSize, StackUnits: uint32(c.Limits.StackUnits),
		BulkUnits: c.Rules.bulkUnits(), Rules: uint64(c.Rules)}
}
