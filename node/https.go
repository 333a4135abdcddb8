package node

import (
	"crypto/tls"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/internal/access"
)

// httpsTransport sends every request with TLS, whatever the scheme of its URL. So no caller can forget TLS or the token.
type httpsTransport struct {
	*http.Transport
	authorization []string // nil without a token
}

// secureClient makes a client use TLS and a token, and returns its transport for the details.
func secureClient(client *http.Client, token string) *http.Transport {
	t := &httpsTransport{Transport: client.Transport.(*http.Transport)}
	if token != "" {
		t.authorization = []string{"Bearer " + token}
	}
	client.Transport = t
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse } // the token would follow
	return t.Transport
}

// RoundTrip implements http.RoundTripper, which must not change its request.
func (t *httpsTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	request, address := *r, *r.URL
	request.URL, address.Scheme = &address, "https"
	if t.authorization != nil {
		request.Header = maps.Clone(r.Header)
		request.Header["Authorization"] = t.authorization
	}
	response, err := t.Transport.RoundTrip(&request)
	return response, access.Explain(err)
}

// sendRequest is client.Do. With TLS its errors leave out the URL, which has the wrong scheme.
func sendRequest(client *http.Client, r *http.Request) (*http.Response, error) {
	response, err := client.Do(r)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		if _, secured := client.Transport.(*httpsTransport); secured {
			err = failed.Err
		}
	}
	return response, err
}

// secure applies ClientConfig.TLS and Token.
func (c *Client) secure() error {
	switch {
	case strings.ContainsFunc(c.cfg.Token, func(r rune) bool { return r <= ' ' || r > '~' }):
		return errors.New("client: the token has a space, a line end or a character that is not ASCII")
	case c.cfg.TLS != nil:
		t := secureClient(c.http, c.cfg.Token)
		t.TLSClientConfig, t.TLSHandshakeTimeout = c.cfg.TLS.Clone(), c.cfg.Timeout
		t.TLSClientConfig.MinVersion = tls.VersionTLS13
	case c.cfg.Token != "":
		return errors.New("client: Token is set without TLS, and others could read it on its way")
	}
	return nil
}

// refusals finds out that TLS keeps a call from the whole cluster. One node with a bad certificate must not end the call.
type refusals struct {
	last     *CallError
	tried    map[string]bool
	answered bool
}

// final is told each failed try. It returns the last refusal once all addresses were tried and no node has answered; nil otherwise.
func (r *refusals) final(failed *CallError, addresses []string) *CallError {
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

// Limits that clients and servers share.
const (
	headerTimeout = 10 * time.Second
	idleTimeout   = 2 * time.Minute
	maxReadBody   = 64 << 10
)
