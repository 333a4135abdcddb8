package canister

import (
	"errors"
	"log/slog"
	"time"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/memstore"
)

// OptLevel selects the compiler and its optimisation level. Results do not depend on it.
type OptLevel string

// The optimisation levels of Cranelift, the optimising compiler. The empty string means OptSpeed.
const (
	OptNone         OptLevel = "none"
	OptSpeed        OptLevel = "speed"
	OptSpeedAndSize OptLevel = "speed-and-size"
)

// The levels that use Winch, the baseline compiler. It compiles several times faster than Cranelift, and its code is
// slower. For a module or a CPU that Winch does not support, both levels act as OptSpeed.
const (
	// OptBaseline runs Winch's code.
	OptBaseline OptLevel = "baseline"
	// OptTiered runs the code of OptSpeed if the cache has it, or if the module is small. Any other module starts on
	// Winch's code. After a warm-up it is compiled at OptSpeed in the background, and its canisters switch to that code.
	OptTiered OptLevel = "tiered"
)

// CallPath selects how calls between Go and the Wasm engine are made, both into a canister and from it to host
// functions. Results do not depend on it.
type CallPath string

// The call paths. The empty string means CallThin.
const (
	CallThin  CallPath = "thin"  // call the engine's C API directly
	CallStock CallPath = "stock" // use the wasmtime-go binding: slower, and the reference in tests
)

// EngineConfig configures an Engine. No field may affect the outcome of a message.
type EngineConfig struct {
	// CacheDir holds compiled modules; it is made if missing. Empty: compiled modules are kept in this process only.
	// Cached code is protected only by checksums, so only the replica may have write access.
	CacheDir string
	// OptLevel is the compiler's optimisation level. Empty means OptSpeed.
	OptLevel OptLevel
	// CallPath selects how calls between Go and the Wasm engine are made. Empty means CallThin.
	CallPath CallPath
	// Probes instruments modules to record edge coverage and the operands of comparisons, for fuzzing. Config.Observer
	// receives the records.
	Probes bool
	// Warmup, if it is positive, makes every module of OptTiered start on Winch's code and keep it for at least this
	// long, whatever its size and the cache's contents. Chaos runs use it to place the switch among their faults.
	Warmup time.Duration
	// Replica suits the engine to a process that lives through many upgrades. It frees the modules that no canister
	// uses. At OptTiered without a Warmup, a module that Upgrade installs keeps Winch's code until it is hot
	// (Module.IsHot), and the warm-up of another begins with Install or Restore.
	Replica bool
	// UnusedCacheBytes bounds the files in CacheDir of modules that are not in use, if Replica is set. 0 means no bound.
	UnusedCacheBytes uint64
	// QueryBytes bounds the copies of linear memories on which queries run, in total over the engine's canisters. Each
	// canister's first copy is exempt, and so are those that a slow or composite query makes necessary. A copy is freed
	// after a minute without use. 0 means no bound, and that copies stay until their canister is closed.
	QueryBytes uint64
	// Logger receives the progress of OptTiered's background compilations. It may be nil.
	Logger *slog.Logger
}

// Validate reports all invalid fields.
func (c EngineConfig) Validate() error {
	var errs []error
	switch c.OptLevel {
	case "", OptNone, OptSpeed, OptSpeedAndSize, OptBaseline, OptTiered:
	default:
		errs = append(errs, frozen.Errorf("OptLevel %q: want %s, %s, %s, %s or %s", c.OptLevel, OptNone, OptSpeed,
			OptSpeedAndSize, OptBaseline, OptTiered))
	}
	switch c.CallPath {
	case "", CallThin, CallStock:
	default:
		errs = append(errs, frozen.Errorf("CallPath %q: want %s or %s", c.CallPath, CallThin, CallStock))
	}
	return errors.Join(errs...)
}

// Config holds the engine, page store and limits that a canister runs with.
type Config struct {
	Engine  *Engine           // required
	Store   *memstore.Store   // holds the pages of the canister's memories; required
	Tracker memstore.Tracking // finds dirty pages; required
	Limits  Limits            // same on all replicas; must match the prepared module
	Rules   Rules             // same on all replicas; must match the prepared module
	// Observer, if not nil, receives what the probes of each execution have recorded: see EngineConfig.Probes.
	Observer Observer
}

// Validate reports all invalid fields.
func (c Config) Validate() error {
	var errs []error
	if c.Engine == nil {
		errs = append(errs, errors.New("no Engine"))
	}
	if c.Store == nil {
		errs = append(errs, errors.New("no Store"))
	}
	switch t := c.Tracker.(type) {
	case nil:
		errs = append(errs, errors.New("no Tracker"))
	case memstore.Tracker:
		if _, err := memstore.ParseTracker(string(t)); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(append(errs, c.Limits.Validate())...)
}
