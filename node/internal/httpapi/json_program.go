package httpapi

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/gopackage/gonames"
	"github.com/lockstep-raft/lockstep/internal/gopackage/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/candidjson"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

const (
	// maxCachedPrograms bounds a programCache.
	maxCachedPrograms = 256
	// maxErrorBytes bounds an error that quotes a part of the request.
	maxErrorBytes = 400
)

// goProgram is the interface of one version of a Go package. It is immutable.
type goProgram struct {
	*candid.Description
	did string
}

// programCache holds parsed interfaces by their text, so an upgrade cannot make an entry stale.
type programCache struct {
	mu     sync.Mutex
	parsed map[string]*goProgram
}

// lookup returns the interface of the named canister in m's newest state. Its error is a *wire.StatusError.
func (c *programCache) lookup(m Machine, name string) (*goProgram, error) {
	did, found := m.Interface(name)
	if !found {
		return nil, notFound("there is no program %.100q: GET /v1/json lists them", name)
	}
	if !metadata.IsInterface(did) {
		return nil, notFound("%q is not a Go package, so it takes no JSON: send it bytes below /v1/canisters", name)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.parsed[did]; p != nil {
		return p, nil
	}
	d, err := candid.Parse(did)
	if err != nil {
		return nil, notFound("the list of methods in the module of %q is invalid: build it again", name)
	}
	if c.parsed == nil || len(c.parsed) >= maxCachedPrograms {
		c.parsed = map[string]*goProgram{}
	}
	c.parsed[did] = &goProgram{Description: d, did: did}
	return c.parsed[did], nil
}

func notFound(format string, args ...any) error {
	return &wire.StatusError{Code: http.StatusNotFound, Err: fmt.Errorf(format, args...)}
}

// goCall is a call of a Go program's method, converted from JSON.
type goCall struct {
	program *goProgram
	method  string // as the module exports it
	arg     []byte
}

// newCall converts a call whose arguments are in JSON. method may be spelled as in Go. The converted argument may have
// up to maxBytes. The error is a *wire.StatusError.
func (p *goProgram) newCall(method string, text []byte, maxBytes uint64) (goCall, error) {
	call := goCall{program: p, method: method}
	if p.Methods[method] == nil {
		call.method = gonames.Exported(method)
	}
	m := p.Methods[call.method]
	if m == nil {
		return goCall{}, notFound("the program has no method %.100q: it has %s", method,
			gonames.OfInterface(p.did).Join(slices.Sorted(maps.Keys(p.Methods))))
	}

	// encoding/json would replace invalid bytes, and so turn two different keys into one.
	if !utf8.Valid(text) {
		return goCall{}, wire.BadRequest("invalid JSON: it is not UTF-8")
	}
	text = bytes.TrimSpace(bytes.TrimPrefix(text, []byte("\ufeff")))
	if len(text) == 0 {
		text = []byte("[]")
	}

	var err error
	switch call.arg, err = candidjson.EncodeWithin(string(text), m.Args, int(maxBytes)); {
	case errors.Is(err, candidjson.ErrTooLarge):
		return goCall{}, &wire.StatusError{Code: http.StatusRequestEntityTooLarge,
			Err: fmt.Errorf("the arguments take more than the %d bytes that are allowed (limit ArgBytes)", maxBytes)}
	case err != nil:
		return goCall{}, wire.BadRequest("%s: %s", method, textfile.Abridge(err.Error(), maxErrorBytes))
	}
	return call, nil
}

// isProperty reports whether the call is of a property, which rejects the call to report its error. Other methods
// reject only invalid arguments.
func (c *goCall) isProperty() bool {
	m := c.program.Methods[c.method]
	return len(m.Args) == 0 && isQuery(m)
}

func isQuery(m *candid.Method) bool { return slices.Contains(m.Modes, "query") }
