package outcall

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/lockstep-raft/lockstep/fsm"
)

// Timeout bounds one request, from resolving its host to the last byte of the response.
const Timeout = 30 * time.Second

// Client sends the requests of outcalls. It is safe for concurrent use.
type Client struct {
	// Allowed are the hosts that may be reached, as ParseHost returns them.
	Allowed []string
	// Replicas returns the host:port of all ports of all replicas.
	Replicas func() []string

	tls *tls.Config // nil trusts the system's authorities
}

// ParseHost returns the canonical form of HOST:PORT.
func ParseHost(text string) (string, error) {
	host, port, err := net.SplitHostPort(text)
	number, portErr := strconv.ParseUint(port, 10, 16)
	host = strings.TrimSuffix(strings.ToLower(host), ".")
	ip, ipErr := netip.ParseAddr(host)
	if ipErr == nil {
		host = ip.Unmap().String()
	}
	invalid := func(r rune) bool { return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789-._", r) }
	isName := host != "" && !strings.ContainsFunc(host, invalid)
	if err != nil || portErr != nil || number == 0 || ipErr != nil && !isName {
		return "", fmt.Errorf("invalid host %q: want HOST:PORT without scheme or wildcard, such as example.com:443",
			text)
	}
	return net.JoinHostPort(host, strconv.FormatUint(number, 10)), nil
}

func refused(format string, args ...any) error {
	return fmt.Errorf("%w: %s", fsm.ErrOutcallRefused, fmt.Sprintf(format, args...))
}

// Send sends an outcall's HTTP request and returns the response. It reads up to one byte more of the body than
// h.MaxResponseBytes, so that the caller can tell that a body is too large.
func (c *Client) Send(ctx context.Context, h *fsm.HTTPRequest) (*fsm.HTTPResponse, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, Timeout, fmt.Errorf("no response within %v", Timeout))
	defer cancel()
	request, host, err := newRequest(ctx, h)
	switch {
	case len(c.Allowed) == 0:
		return nil, refused("outcalls are off: start the replicas with --allow-outcall %s, or with --outcalls FILE",
			cmp.Or(host, "HOST:PORT"))
	case err != nil:
		return nil, err
	case !slices.Contains(c.Allowed, host):
		return nil, refused("%s is not allowed: start the replicas with --allow-outcall %s", host, host)
	}
	dialer := &net.Dialer{ControlContext: func(ctx context.Context, _, address string, _ syscall.RawConn) error {
		return c.admit(ctx, request.URL, address)
	}}
	transport := &http.Transport{DialContext: dialer.DialContext, TLSClientConfig: c.tls, TLSHandshakeTimeout: Timeout,
		DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: 2 * fsm.MaxHTTPHeaderBytes}
	defer transport.CloseIdleConnections()
	response, err := transport.RoundTrip(request)
	var answer *fsm.HTTPResponse
	if err == nil {
		answer, err = readResponse(response, h.MaxResponseBytes)
	}
	if err != nil {
		if op, ok := errors.AsType[*net.OpError](err); ok {
			err = op.Err // without the local port, which differs each time
		}
		return nil, fmt.Errorf("%s: %w", host, cmp.Or(context.Cause(ctx), err))
	}
	return answer, nil
}

// newRequest checks the syntax of a request, and returns it with its canonical host:port.
func newRequest(ctx context.Context, h *fsm.HTTPRequest) (_ *http.Request, host string, _ error) {
	r, err := http.NewRequestWithContext(ctx, h.Method, h.URL, bytes.NewReader(h.Body))
	if err != nil {
		return nil, "", refused("invalid url %.200q", h.URL)
	}
	port, known := map[string]string{"https": "443", "http": "80"}[r.URL.Scheme]
	if !known {
		return nil, "", refused("the url %.200q must begin with https://", h.URL)
	}
	if host, err = ParseHost(net.JoinHostPort(r.URL.Hostname(), cmp.Or(r.URL.Port(), port))); err != nil {
		return nil, "", refused("the url %.200q has no valid host and port", h.URL)
	}
	for _, header := range h.Headers {
		if !httpguts.ValidHeaderFieldName(header.Name) || !httpguts.ValidHeaderFieldValue(header.Value) {
			return nil, host, refused("header %.64q has an invalid name or value", header.Name)
		}
		// Host and Content-Length are harmless here: net/http ignores them in Header and sets its own.
		r.Header.Add(header.Name, header.Value)
	}
	if r.Header["User-Agent"] == nil {
		r.Header.Set("User-Agent", "ic/1.0")
	}
	return r, host, nil
}

func readResponse(response *http.Response, maxBytes int) (_ *fsm.HTTPResponse, err error) {
	defer response.Body.Close()
	// After status 101 the body is the raw connection, and no timeout would interrupt reading it.
	if response.StatusCode == http.StatusSwitchingProtocols {
		return nil, errors.New("the server switches protocols")
	}
	answer := &fsm.HTTPResponse{Status: uint64(response.StatusCode), Headers: sortHeaders(response.Header)}
	answer.Body, err = io.ReadAll(io.LimitReader(response.Body, int64(maxBytes)+1))
	return answer, err
}

// sortHeaders returns headers as canisters see them: in lower case, sorted by name, and valid UTF-8.
func sortHeaders(header http.Header) (all []fsm.HTTPHeader) {
	for _, name := range slices.Sorted(maps.Keys(header)) {
		for _, value := range header[name] {
			all = append(all, fsm.HTTPHeader{Name: strings.ToLower(name), Value: strings.ToValidUTF8(value, "\uFFFD")})
		}
	}
	return all
}

// admit returns an error unless the request for u may connect to address, which its host has resolved to. It refuses
// plain HTTP outside loopback, names that resolve to link-local addresses, and the ports of replicas.
func (c *Client) admit(ctx context.Context, u *url.URL, address string) error {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	ip := to.Addr().Unmap()
	_, notLiteral := netip.ParseAddr(u.Hostname())
	switch {
	case u.Scheme == "http" && !ip.IsLoopback():
		return refused("the url must begin with https://; http:// is only for servers on loopback")
	case ip.IsLinkLocalUnicast() && notLiteral != nil:
		return refused("its name resolves to the link-local address %s", ip)
	}
	for _, replica := range c.Replicas() {
		if mayBe(ctx, replica, ip, to.Port()) {
			return refused("port %d is a replica's, which outcalls must not reach", to.Port())
		}
	}
	return nil
}

// mayBe reports whether connecting to ip and port might reach the replica that listens on the given host:port. A
// machine can have addresses that its peers do not know, so an equal port is normally enough. Ports 80 and 443, which
// nearly all servers use, are the exception: for them the addresses are compared too.
func mayBe(ctx context.Context, replica string, ip netip.Addr, port uint16) bool {
	host, text, _ := net.SplitHostPort(replica)
	if number, _ := strconv.ParseUint(text, 10, 16); uint16(number) != port {
		return false
	}
	if port != 80 && port != 443 || isOwn(ip) {
		return true
	}
	// An address without a host is on this machine, which isOwn has just ruled out.
	if host == "" {
		return false
	}
	known, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	return err != nil || slices.ContainsFunc(known, func(a netip.Addr) bool { return a.Unmap() == ip })
}

// isOwn reports whether ip may be an address of this machine.
func isOwn(ip netip.Addr) bool {
	own, err := net.InterfaceAddrs()
	return err != nil || ip.IsLoopback() || ip.IsUnspecified() || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip.AsSlice())
	})
}
