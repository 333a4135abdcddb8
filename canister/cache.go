//go:build cgo

package canister

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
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

func (e *Engine) cacheKey(b *backend, p *Program) cacheKey {
	h := sha256.New()
	for _, s := range b.settings {
		fmt.Fprintln(h, s.name, s.value)
	}
	// The limits are hashed as well as the code. A module without memory has the same code under all limits, but its
	// Module must still hold a Program with the right ones.
	fmt.Fprintf(h, "lockstep/compiled/6\n%s %d\n%s\n%d %d %d\n", engineVersion, program.MeterVersion, p.Hash,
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

// throughCache reads b's code for src from the cache directory, or compiles and caches it.
func (e *Engine) throughCache(b *backend, src source) (*wasmtime.Module, error) {
	if e.config.CacheDir == "" {
		return e.compile(b, src)
	}
	if err := os.MkdirAll(e.config.CacheDir, 0o700); err != nil {
		return nil, fmt.Errorf("cache of compiled modules: %w", err)
	}

	// Cache files appear atomically, so readers need no lock.
	file := e.cacheFile(b, src.program)
	if m, err := file.read(b); m != nil || err != nil {
		return m, err
	}

	// Winch's lack of a feature is found out anew at every start, so that must be cheap.
	if b.compiler == winch {
		if err := wasmtime.ModuleValidate(b.engine, src.program.Wasm); err != nil {
			return nil, err
		}
	}

	m, err := e.fillCache(file, b, src)
	if err == nil {
		e.misses.Add(1)
	}
	return m, err
}

// fillCache compiles src into file, unless another process does so at the same time.
func (e *Engine) fillCache(file cacheFile, b *backend, src source) (*wasmtime.Module, error) {
	lock, err := fsutil.WaitLock(file.lockPath(), 0o644)
	if err != nil {
		return nil, fmt.Errorf("cache of compiled modules: %w", err)
	}
	defer lock.Close()

	// The lock's previous holder has probably just written the file.
	if m, err := file.read(b); m != nil || err != nil {
		return m, err
	}

	m, err := e.compile(b, src)
	if err != nil {
		return nil, err
	}
	if err := file.write(m); err != nil {
		m.Close()
		return nil, err
	}
	return m, nil
}

// cacheFile is the place of one compiled module in the cache directory. The file is a header and the engine's
// serialized code:
//
//	offset  size  contents
//	     0    16  "lockstep/code/2\n"
//	    16    32  cache key
//	    48     8  length of the code, big endian
//	    56     4  CRC-32C of the code, big endian
//	    60     -  code
//
// The checksum detects corruption. A cryptographic hash would add nothing: a writer of the file could replace it too.
type cacheFile struct {
	path string
	key  cacheKey
}

const (
	cacheMagic  = "lockstep/code/2\n"
	cacheHeader = len(cacheMagic) + sha256.Size + 8 + 4
)

// cacheFile returns the place of b's code for p.
func (e *Engine) cacheFile(b *backend, p *Program) cacheFile {
	key := e.cacheKey(b, p)
	return cacheFile{path: filepath.Join(e.config.CacheDir, layout.CompiledName(p.Hash, key)), key: key}
}

// lockPath returns the file that a process locks while it compiles the module.
func (f cacheFile) lockPath() string { return f.path + ".lock" }

func (f cacheFile) header(code []byte) []byte {
	header := append([]byte(cacheMagic), f.key[:]...)
	header = binary.BigEndian.AppendUint64(header, uint64(len(code)))
	return binary.BigEndian.AppendUint32(header, crc32.Checksum(code, crc32.MakeTable(crc32.Castagnoli)))
}

// read loads the compiled module into b. It returns a nil module if the file is missing, corrupt or from an
// incompatible engine; the caller then compiles the module and replaces the file.
func (f cacheFile) read(b *backend) (*wasmtime.Module, error) {
	data, err := mapFile(f.path)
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
	if !bytes.Equal(data[:cacheHeader], f.header(code)) {
		return nil, nil
	}

	m, err := wasmtime.NewModuleDeserialize(b.engine, code)
	if err != nil {
		return nil, nil // compiled for another CPU or engine build
	}
	return m, nil
}

// write creates or replaces the file.
func (f cacheFile) write(m *wasmtime.Module) error {
	code, err := m.Serialize()
	if err != nil {
		return fmt.Errorf("serialize compiled module: %w", err)
	}

	err = fsutil.Replace(f.path, 0o600, func(file *os.File) error {
		if _, err := file.Write(f.header(code)); err != nil {
			return err
		}
		_, err := file.Write(code)
		return err
	})
	if err != nil {
		return fmt.Errorf("cache of compiled modules: %w", err)
	}
	return nil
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
