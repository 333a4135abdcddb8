package client

import (
	"crypto/tls"
	"errors"
	"strings"

	"github.com/lockstep-raft/lockstep/node/access"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// secure sets up the HTTP client to use Config.TLS and Config.Token. It fails if the token has invalid characters, or
// is set without TLS.
func (c *Client) secure() error {
	switch {
	case strings.ContainsFunc(c.cfg.Token, func(r rune) bool { return r <= ' ' || r > '~' }):
		return errors.New("client: the token has a space, a line end or a character that is not ASCII")
	case c.cfg.TLS != nil:
		t := wire.SecureClient(c.http, c.cfg.Token)
		t.TLSClientConfig, t.TLSHandshakeTimeout = c.cfg.TLS.Clone(), c.cfg.Timeout
		t.TLSClientConfig.MinVersion = tls.VersionTLS13
	case c.cfg.Token != "":
		return errors.New("client: Token is set without TLS, and others could read it on its way")
	}
	return nil
}

// tlsFailures tracks the failed attempts of one call, to detect that TLS fails with the whole cluster. Only then is the
// error final: one node with a bad certificate must not end the call.
type tlsFailures struct {
	last     *CallError
	tried    map[string]bool
	answered bool
}

// final records a failed attempt. It returns the last TLS error once there has been one, every address has been tried,
// and no attempt got a response or had an unknown outcome. Otherwise it returns nil, and the call may be retried.
func (r *tlsFailures) final(failed *CallError, addresses []string) *CallError {
	if _, ok := errors.AsType[*access.Refusal](failed); ok {
		r.last = failed
	}
	if r.answered = r.answered || failed.Code != 0 || failed.Outcome == OutcomeUnknown; r.answered || r.last == nil {
		return nil
	}
	if r.tried == nil {
		r.tried = map[string]bool{}
	}
	r.tried[failed.Address] = true
	for _, a := range addresses {
		if !r.tried[a] {
			return nil
		}
	}
	return r.last
}
