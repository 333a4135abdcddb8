//go:build cgo

package canister

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"weak"

	"github.com/bytecodealliance/wasmtime-go/v48"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/pagetrie/sha256x2"
)

// cacheKey identifies a compiled module. It is a hash of all inputs to the compilation.
type cacheKey [sha256.Size]byte

// compilation is a running or finished compilation of one module, shared by all callers.
type compilation struct {
	once   sync.Once
	module *Module
	err    error
}

// Compile compiles a program or loads it from the cache. It returns a *program.Refusal for an invalid program; other
// errors are host failures. Concurrent calls for one program share one compilation, even across processes that share a
// cache.
func (e *Engine) Compile(p *Program) (*Module, error) {
	if m := e.moduleOf(p); m != nil {
		return m, nil
	}
	key := e.cacheKey(p)
	e.mu.Lock()
	if e.modules == nil {
		e.mu.Unlock()
		return nil, errors.New("compile module: the engine is closed")
	}
	e.compiling.Add(1)
	defer e.compiling.Done()
	c := e.modules[key]
	if c == nil {
		c = &compilation{}
		e.modules[key] = c
	}
	e.mu.Unlock()
	c.once.Do(func() {
		c.module, c.err = e.newModule(key, p)
		e.mu.Lock()
		defer e.mu.Unlock()
		if c.err != nil {
			delete(e.modules, key) // a host failure is not cached
			return
		}
		e.programs[p] = c.module
	})
	return c.module, c.err
}

func (e *Engine) newModule(key cacheKey, p *Program) (*Module, error) {
	probed, probes := e.probed(p)
	compiled, err := e.load(key, p, probed)
	if err != nil {
		return nil, err
	}
	m := &Module{Program: p, compiled: compiled, engine: e, Probes: probes}
	if err := m.fitStack(); err != nil {
		m.close()
		return nil, err
	}
	return m, nil
}

// moduleOf returns the module that this engine has already compiled for p. It looks p up by pointer, which avoids
// hashing the code. It returns nil if there is no such module or the engine is closed.
func (e *Engine) moduleOf(p *Program) *Module {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.modules == nil {
		return nil
	}
	return e.programs[p]
}

// Compiled returns the number of modules that the engine has compiled, not counting cache hits.
func (e *Engine) Compiled() uint64 { return e.compiled.Load() }

func (e *Engine) cacheKey(p *Program) cacheKey {
	h := sha256.New()
	for _, s := range e.settings {
		fmt.Fprintln(h, s.name, s.value)
	}
	// The limits are hashed as well as the code. A module without memory has the same code under all limits, but its
	// Module must still hold a Program with the right ones.
	fmt.Fprintf(h, "lockstep/compiled/5\n%s %d\n%s\n%d %d %d\n", engineVersion, program.MeterVersion, p.Hash,
		p.Config.MemoryPages, p.Config.StackUnits, p.Config.BulkUnits)
	// Earlier rule sets share one fuel counter, so p.Wasm covers all their differences.
	if p.Config.Rules >= program.TrapFuelRules {
		fmt.Fprintf(h, "rules %d\n", p.Config.Rules)
	}
	if e.config.Probes {
		fmt.Fprintf(h, "probes %d\n", program.ProbeVersion)
	}
	code := codeHash(p)
	h.Write(code[:])
	return cacheKey(h.Sum(nil))
}

// codeHashes maps a weak pointer to a Program to the SHA-256 of its Wasm. A simulation has an engine for each
// optimisation level, and each needs the hash.
var codeHashes sync.Map

// codeHash returns the SHA-256 of p.Wasm. The result is cached for as long as p is in use.
func codeHash(p *Program) [sha256.Size]byte {
	key := weak.Make(p)
	if sum, ok := codeHashes.Load(key); ok {
		return sum.([sha256.Size]byte)
	}

	sum := sha256x2.Sum(p.Wasm)
	codeHashes.Store(key, sum)
	runtime.AddCleanup(p, func(key weak.Pointer[Program]) { codeHashes.Delete(key) }, key)
	return sum
}

// load reads the compiled module from the cache directory, or compiles and caches it. probed is the program's code with
// coverage probes; if it is not nil, it is compiled instead of p.Metered().
func (e *Engine) load(key cacheKey, p *Program, probed []byte) (*wasmtime.Module, error) {
	if e.config.CacheDir == "" {
		return e.compile(p, probed)
	}
	if err := os.MkdirAll(e.config.CacheDir, 0o755); err != nil {
		return nil, fmt.Errorf("cache of compiled modules: %w", err)
	}
	path := filepath.Join(e.config.CacheDir, layout.CompiledName(p.Hash, key))
	if m, err := e.fromCache(key, path); m != nil || err != nil {
		return m, err // cache files appear atomically, so readers need no lock
	}
	lock, err := fsutil.WaitLock(path+".lock", 0o644)
	if err != nil {
		return nil, fmt.Errorf("cache of compiled modules: %w", err)
	}
	defer lock.Close()
	if m, err := e.fromCache(key, path); m != nil || err != nil {
		return m, err
	}
	m, err := e.compile(p, probed)
	if err != nil {
		return nil, err
	}
	code, err := m.Serialize()
	if err != nil {
		return nil, fmt.Errorf("serialize compiled module: %w", err)
	}
	if err := writeCacheFile(path, key, code); err != nil {
		return nil, fmt.Errorf("cache of compiled modules: %w", err)
	}
	return m, nil
}

// Validate returns the *program.Refusal that Compile would return, or nil. It is much cheaper than Compile.
func (e *Engine) Validate(p *Program) error {
	_, err := e.validCode(p)
	return err
}

// validCode validates p and returns the binary that the engine compiles, p.Metered(). For an invalid program it returns
// a *program.Refusal.
func (e *Engine) validCode(p *Program) ([]byte, error) {
	// Validate the original first, since instrumentation could make an invalid module valid. Validate the metered
	// module last: refusals are stored, so their offsets must keep referring to p.Binary or p.Wasm.
	for _, wasm := range [][]byte{p.Binary, p.Wasm} {
		if err := e.validate(wasm); err != nil {
			return nil, err
		}
	}
	code := p.Metered()
	// The engine's error text is not used: it depends on how the fuel counter is encoded, which must not affect the
	// outcome.
	if e.validate(code) != nil {
		return nil, &program.Refusal{Offset: -1, Reason: "the engine's size limits leave no room for the fuel counter: " +
			"split the largest function, or export less"}
	}
	return code, nil
}

func (e *Engine) validate(wasm []byte) error {
	err := wasmtime.ModuleValidate(e.engine, wasm)
	if err == nil {
		return nil
	}
	first, _, _ := strings.Cut(err.Error(), "\n")
	reason := "the engine finds it invalid: " + program.Printable(settledTexts.Replace(first))
	return &program.Refusal{Offset: -1, Reason: reason}
}

// settledTexts rewrites validation errors whose wording changed between engine versions back to the old wording. The
// reason for refusing a module is part of a message's outcome, so it must stay the same when old rounds are replayed.
var settledTexts = strings.NewReplacer("invalid memop alignment: ", "malformed memop alignment: ")

// probed returns p's code instrumented with coverage probes, and a description of the probes. It returns nil if
// EngineConfig.Probes is not set, or if the program has no memory, is invalid, or would exceed a limit of the engine
// with the probes.
func (e *Engine) probed(p *Program) ([]byte, *program.Probes) {
	if !e.config.Probes || !p.HasMemory || e.validate(p.Wasm) != nil {
		return nil, nil
	}
	code, probes := p.Probed()
	if e.validate(code) != nil {
		return nil, nil
	}
	return code, probes
}

func (e *Engine) compile(p *Program, probed []byte) (*wasmtime.Module, error) {
	code, err := e.validCode(p)
	if err != nil {
		return nil, err
	}
	if probed != nil {
		code = probed
	}
	m, err := wasmtime.NewModule(e.engine, code)
	if err != nil {
		return nil, fmt.Errorf("compile module %s: %w", p.Hash, err)
	}
	e.compiled.Add(1)
	return m, nil
}

// A cache file is a header and the engine's serialized code:
//
//	offset  size  contents
//	     0    16  "lockstep/code/1\n"
//	    16    32  cache key
//	    48    32  SHA-256 of the code
//	    80     -  code
const (
	cacheMagic  = "lockstep/code/1\n"
	cacheHeader = len(cacheMagic) + 2*sha256.Size
)

// fromCache loads the compiled module in the cache file at path. It returns a nil module if the file is missing,
// corrupt or from an incompatible engine; the caller then compiles the module and replaces the file.
func (e *Engine) fromCache(key cacheKey, path string) (*wasmtime.Module, error) {
	data, err := mapFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cache of compiled modules: %w", err)
	}
	defer func() { _ = syscall.Munmap(data) }() // the engine makes its own copy
	if len(data) < cacheHeader {
		return nil, nil
	}
	code := data[cacheHeader:]
	sum := sha256x2.Sum(code)
	if !bytes.Equal(data[:cacheHeader], cacheHead(key, sum)) {
		return nil, nil
	}
	m, err := wasmtime.NewModuleDeserialize(e.engine, code)
	if err != nil {
		return nil, nil // compiled for another CPU or engine build
	}
	return m, nil
}

// mapFile maps a file into memory, or returns nil if it is empty. Compiled code is kept out of Go's heap because its
// size depends on the CPU, and would make simulated runs differ between machines.
func mapFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return nil, err
	}
	return syscall.Mmap(int(f.Fd()), 0, int(info.Size()), syscall.PROT_READ, syscall.MAP_PRIVATE)
}

func cacheHead(key cacheKey, sum [sha256.Size]byte) []byte {
	return append(append([]byte(cacheMagic), key[:]...), sum[:]...)
}

func writeCacheFile(path string, key cacheKey, code []byte) error {
	return fsutil.Replace(path, 0o600, func(f *os.File) error {
		if _, err := f.Write(cacheHead(key, sha256.Sum256(code))); err != nil {
			return err
		}
		_, err := f.Write(code)
		return err
	})
}
