package httpapi

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/lockstep-raft/lockstep/node/access"
	"github.com/lockstep-raft/lockstep/node/callline"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Without tokens, any web page in a browser that reaches the client port could change the state. Two checks prevent
// this. Cross-origin requests that may change something are refused. So are requests with an unknown Host header,
// since DNS rebinding can make a page same-origin.

// hostBetweenNodes is the Host header of requests to other nodes. Every node accepts it, whereas a node may not know,
// and so would refuse, the name by which its peers reach it.
const hostBetweenNodes = "localhost"

// originGuard refuses requests from the web pages of other sites.
type originGuard struct {
	origins http.CrossOriginProtection
	hosts   map[string]bool // allowed names, in lower case
	allowed map[string]bool // origins whose pages may call canisters
	keys    *access.Keys    // the certificate's names are allowed too; nil without TLS
}

func newOriginGuard(cfg *Config) *originGuard {
	g := &originGuard{hosts: map[string]bool{}, allowed: map[string]bool{}, keys: cfg.Keys}
	for _, origin := range cfg.AllowOrigins {
		g.allowed[origin] = true
	}
	addresses := []string{cfg.HTTPAddr}
	for _, p := range cfg.Peers {
		addresses = append(addresses, p.HTTP, p.Raft)
	}
	for _, a := range append(addresses, cfg.AllowHosts...) {
		g.hosts[hostName(a)] = true
	}
	return g
}

// hostName returns host in lower case, without port, IPv6 brackets or trailing dot.
func hostName(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
}

// checkHost returns an error if the request's host is not allowed.
func (g *originGuard) checkHost(r *http.Request) error {
	name := hostName(r.Host)
	_, notIP := netip.ParseAddr(name)
	// Only HTTP/1.0 omits the host. Browsers do not use it, but some health checkers do.
	if notIP != nil && r.Host != "" && name != "localhost" && !strings.HasSuffix(name, ".localhost") &&
		!g.hosts[name] && (g.keys == nil || !g.keys.Covers(name)) {
		return fmt.Errorf("this node does not know itself by the name %q (header Host), "+
			"which a web page could have given it: use its IP address, or start it with --allow-host %s",
			name, name)
	}
	return nil
}

// check returns an error if the request's host or origin is not allowed.
func (g *originGuard) check(r *http.Request) error {
	if err := g.checkHost(r); err != nil {
		return err
	}
	if g.origins.Check(r) != nil {
		return errors.New("a web page of another site asks to change something (headers Origin and " +
			"Sec-Fetch-Site): use a program such as curl or cluster call, " +
			"or serve the page and this node under one host and port")
	}
	return nil
}

// guarded checks a request's role, host and origin, and routes it to api, to a canister's web site or to the
// Internet Computer's interface.
func (s *Server) guarded(api http.Handler) http.Handler {
	guard := newOriginGuard(&s.cfg)
	routes := s.routes()
	byRole := map[access.Role]http.Handler{
		access.Read:   s.restrictedTo(access.Read, api),
		access.Backup: s.restrictedTo(access.Backup, api),
		access.Write:  api,
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if route, found := icRoute(r); found {
			s.guardIC(guard, route, w, r)
			return
		}
		role, refusal := s.authorize(r)
		if refusal != nil {
			s.cfg.Metrics.Denied.Inc()
			deny(w, refusal)
			return
		}
		next := byRole[role]
		if err := guard.check(r); err != nil {
			s.fail(w, http.StatusForbidden, wire.Refused(err))
			return
		}
		if name, found := guard.site(r); found {
			s.timed(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				s.webPage(next, name, w, r)
			})).ServeHTTP(w, r)
			return
		}
		switch id, err := guard.namedSite(r, routes); {
		case err != nil:
			s.failCall(w, err)
		case id != "":
			s.timed(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				s.serveAtNodeHost(next, id, w, r)
			})).ServeHTTP(w, r)
		default:
			if role == access.Write { // a stream can carry updates
				callline.Offer(w, r)
			}
			next.ServeHTTP(w, r)
		}
	})
}

// ValidateHost checks an entry of Config.AllowHosts.
func ValidateHost(name string) error {
	if name == "" || strings.ContainsAny(name, ":/[]*, ") {
		return fmt.Errorf("%q must be the name of a host, without a port", name)
	}
	return nil
}
