package httpapi

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/access"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Without tokens, whoever reaches the client port can change the state, and a web page reaches what its reader's browser reaches. Two checks keep pages
// out. A browser names the page's origin with a request that may change something: another origin is refused. A page can also have a name
// of its own resolve to this node's address, and is then of the same origin: but its requests carry that name in the header Host.

// hostBetweenNodes is the header Host of a node's requests to another, which may not know the name that its peers have for it.
const hostBetweenNodes = "localhost"

// originGuard refuses the requests that other sites' web pages make.
type originGuard struct {
	origins http.CrossOriginProtection
	hosts   map[string]bool // names of this cluster's nodes, in small letters
	keys    *access.Keys    // the names of their certificate are the node's too; nil without TLS
}

func newOriginGuard(cfg *Config) *originGuard {
	g := &originGuard{hosts: map[string]bool{}, keys: cfg.Keys}
	addresses := []string{cfg.HTTPAddr}
	for _, p := range cfg.Peers {
		addresses = append(addresses, p.HTTP, p.Raft)
	}
	for _, a := range append(addresses, cfg.AllowHosts...) {
		g.hosts[hostName(a)] = true
	}
	return g
}

// hostName takes the port, the brackets of an IPv6 address and the final dot from a host, and makes its letters small.
func hostName(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
}

// check says why a request is refused, and what to do.
func (g *originGuard) check(r *http.Request) error {
	name := hostName(r.Host)
	_, notIP := netip.ParseAddr(name)
	// Only HTTP/1.0 has no host. No browser speaks that, but some that look after servers do.
	if notIP != nil && r.Host != "" && name != "localhost" && !strings.HasSuffix(name, ".localhost") && !g.hosts[name] && (g.keys == nil || !g.keys.Covers(name)) {
		return fmt.Errorf("this node does not know itself by the name %q (header Host), which a web page could have given it: use its IP address, or start it with --allow-host %s",
			name, name)
	}
	if g.origins.Check(r) != nil {
		return errors.New("a web page of another site asks to change something (headers Origin and Sec-Fetch-Site): use a program such as curl or cluster call, " +
			"or serve the page and this node under one host and port")
	}
	return nil
}

// guarded lets through what no other site's web page has sent, and what its sender's role allows (gate.go).
func (s *Server) guarded(api http.Handler) http.Handler {
	guard := newOriginGuard(&s.cfg)
	reading := readOnly(s.routes(), api)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		role, refusal := s.authorize(r)
		if refusal != nil {
			s.cfg.Metrics.Denied.Inc()
			deny(w, refusal)
			return
		}
		next := reading
		if role == access.Write {
			next = api
		}
		if err := guard.check(r); err != nil {
			s.fail(w, http.StatusForbidden, wire.Refused(err))
			return
		}
		if name, found := guard.site(r); found {
			s.timed(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.webPage(next, name, w, r) })).ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// ValidateHost checks a name that Config.AllowHosts gives.
func ValidateHost(name string) error {
	if name == "" || strings.ContainsAny(name, ":/[]*, ") {
		return fmt.Errorf("%q must be the name of a host, without a port", name)
	}
	return nil
}
