//go:build cgo

package canister

import (
	"log/slog"
	"maps"
	"runtime/debug"
	"time"
)

// An engine with EngineConfig.Replica counts the users of each module, and forgets a module that has none. The garbage
// collector then frees its code, so a caller that still has the *Module can use it safely.
const (
	// unusedTimeout is how long a compiled module waits for its first user. Its message may have been refused, or lost
	// with a leader. If it comes later, the module is loaded from the cache.
	unusedTimeout = time.Minute
	// cleanupDelay lets one cleanup serve all steps of an upgrade.
	cleanupDelay = 2 * time.Second
	// cleanupBytes is the size of a canister's module and memories from which its end is worth a collection.
	cleanupBytes = 1 << 20
)

// usage is the part of a Module that says whether the engine still needs it. Engine.mu guards it.
type usage struct {
	users  int         // canisters, and calls that need the module until they return
	expiry *time.Timer // runs while the module waits for its first user
}

// cleanup is the work that is left after modules and instances have gone. Engine.mu guards it.
type cleanup struct {
	timer     *time.Timer // nil unless it is scheduled
	heaps     bool        // free memory is to be returned to the kernel
	forgotten []ModuleHash
}

// awaitUser starts the unusedTimeout of a module that Compile is about to return, unless it is in use.
func (e *Engine) awaitUser(m *Module) {
	if !e.config.Replica {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.modules == nil || m.usage.users > 0 {
		return
	}

	stopTimer(&m.usage.expiry)
	m.usage.expiry = time.AfterFunc(unusedTimeout, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.forgetIfUnusedLocked(m)
	})
}

// hold adds a user to m, which must call release.
func (e *Engine) hold(m *Module) {
	if !e.config.Replica {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	m.usage.users++
	stopTimer(&m.usage.expiry)

	// Its last user may have left since Compile returned it.
	if c := m.compilation; e.modules != nil && e.modules[c.key] == nil {
		e.modules[c.key] = c
	}
}

func (e *Engine) release(m *Module) {
	if !e.config.Replica {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	m.usage.users--
	e.forgetIfUnusedLocked(m)
}

// handOver is like release, but keeps the module for a user that is still to come.
func (e *Engine) handOver(m *Module) {
	if !e.config.Replica {
		return
	}
	e.mu.Lock()
	m.usage.users--
	e.mu.Unlock()
	e.awaitUser(m)
}

func (e *Engine) forgetIfUnusedLocked(m *Module) {
	c := m.compilation
	if m.usage.users > 0 || e.modules == nil {
		return
	}

	stopTimer(&m.warmup)
	stopTimer(&m.usage.expiry)
	if e.modules[c.key] == c {
		delete(e.modules, c.key)
	}
	maps.DeleteFunc(e.programs, func(_ *Program, other *Module) bool { return other == m })

	e.cleanup.forgotten = append(e.cleanup.forgotten, m.Program.Hash)
	e.scheduleCleanupLocked(uint64(len(m.Program.Binary)))
}

// isForgotten reports whether the engine has forgotten m, or has been closed.
func (e *Engine) isForgotten(m *Module) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return m.usage.users == 0 && e.modules[m.compilation.key] != m.compilation
}

func stopTimer(t **time.Timer) {
	if *t != nil {
		(*t).Stop()
		*t = nil
	}
}

// scheduleCleanup is called when something of the given size has become garbage. An idle replica allocates too little
// to collect it for minutes.
func (e *Engine) scheduleCleanup(bytes uint64) {
	if !e.config.Replica || bytes < cleanupBytes {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.scheduleCleanupLocked(bytes)
}

func (e *Engine) scheduleCleanupLocked(bytes uint64) {
	c := &e.cleanup
	c.heaps = c.heaps || bytes >= cleanupBytes
	if c.timer == nil && e.modules != nil {
		c.timer = time.AfterFunc(cleanupDelay, e.cleanUp)
	}
}

func (e *Engine) cleanUp() {
	e.mu.Lock()
	due := e.cleanup
	e.cleanup = cleanup{}
	var known []ModuleHash
	for _, c := range e.modules {
		known = append(known, c.hash)
	}
	e.mu.Unlock()

	if limit := e.config.UnusedCacheBytes; limit > 0 && len(due.forgotten) > 0 && e.enter() {
		err := cacheTrim{dir: e.config.CacheDir, known: known, forgotten: due.forgotten, limit: limit}.run()
		if logger := e.config.Logger; err != nil && logger != nil {
			logger.Warn("unused compiled modules were not removed", slog.Any("err", err))
		}
		e.leave()
	}
	if due.heaps {
		debug.FreeOSMemory()
		trimCHeap()
	}
}
