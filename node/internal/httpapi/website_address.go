package httpapi

import (
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/node/access"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Each canister has a web site at http://NAME.localhost:PORT, which browsers resolve to loopback. With TLS it is
// https://NAME.canister.localhost:PORT. Its pages must not reach /v1, so every path goes to the canister's
// http_request, except those of the Internet Computer's interface (ic_auth.go).
//
// A request to the node's own host can also name a canister, by the parameter canisterId or by its Referer. That host
// is the origin of /v1 and of the dashboard, and the node cannot tell the requests of two pages of one origin apart.
// So a canister's script must never run with that origin: see serveAtNodeHost.

const canisterParameter = "canisterId"

// site returns the canister whose web site the request's Host header names, as in NAME.localhost, if any.
func (g *originGuard) site(r *http.Request) (name string, found bool) {
	host := hostName(r.Host)
	if name, found = strings.CutSuffix(host, access.SiteSuffix); !found || g.keys == nil {
		name, found = strings.CutSuffix(host, ".localhost")
	}
	if !found || g.hosts[host] {
		return "", false
	}

	// Only a principal loses the suffix, since a canister's name may end in it.
	if id, err := canonicalPrincipal(strings.TrimSuffix(name, ".raw")); err == nil {
		name = id
	}
	return name, true
}

func canonicalPrincipal(text string) (string, error) {
	principal, err := canister.ParsePrincipal(strings.ToLower(text))
	return canister.PrincipalText(principal), err
}

// namedSite returns the principal of the canister that a request to the node's own host names, or "". The paths
// below /v1 and /v2/json never name one. Nor does a Referer for the other paths of routes, so a link from a canister's
// page still leads to the dashboard.
func (g *originGuard) namedSite(r *http.Request, routes *http.ServeMux) (string, error) {
	if strings.HasPrefix(r.URL.Path, "/v1/") || strings.HasPrefix(r.URL.Path+"/", "/v2/json/") {
		return "", nil
	}
	if query := r.URL.Query(); query.Has(canisterParameter) {
		id, err := canonicalPrincipal(query.Get(canisterParameter))
		if err != nil {
			return "", wire.BadRequest("invalid %s: %.200s", canisterParameter, err)
		}
		return id, nil
	}
	if r.Referer() == "" {
		return "", nil
	}
	referer, err := url.Parse(r.Referer())
	if _, pattern := routes.Handler(r); err != nil || pattern != "/" {
		return "", nil
	}
	name, isSite := g.site(&http.Request{Host: referer.Host})
	if !isSite {
		name = referer.Query().Get(canisterParameter)
	}
	if id, err := canonicalPrincipal(name); err == nil {
		return id, nil
	}
	return "", nil
}

// localHosts are the hosts at which a browser reaches the same server as at a name below localhost.
var localHosts = []string{"localhost", "127.0.0.1", "::1"}

// serveAtNodeHost serves a request for the canister id that was sent to the node's own host. A browser that opens a
// page at one of localHosts is redirected to the canister's own host, where the page has all its features. Other
// clients get the canister's response, confined.
func (s *Server) serveAtNodeHost(api http.Handler, id string, w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Sec-Fetch-Mode") != "navigate" || !slices.Contains(localHosts, hostName(r.Host)) {
		s.webPage(api, id, confinedWriter{w}, r)
		return
	}
	own := url.URL{Scheme: "http", Host: id + ".localhost", Path: r.URL.Path, RawPath: r.URL.RawPath,
		RawQuery: r.URL.RawQuery}
	if s.cfg.Keys != nil {
		own.Scheme, own.Host = "https", id+access.SiteSuffix
	}
	if _, port, err := net.SplitHostPort(r.Host); err == nil {
		own.Host = net.JoinHostPort(own.Host, port)
	}
	w.Header().Set("Cache-Control", "no-store")
	http.Redirect(w, r, own.String(), http.StatusTemporaryRedirect)
}

// originHeaders are the response headers whose effect in a browser lasts beyond the response, for its origin or host.
var originHeaders = []string{"Accept-CH", "Alt-Svc", "Clear-Site-Data", "NEL", "Report-To", "Service-Worker-Allowed",
	"Set-Cookie", "Strict-Transport-Security", "Use-As-Dictionary", "WWW-Authenticate"}

// confinedWriter keeps a canister's response from acting for the node's own origin. Its user must call WriteHeader.
type confinedWriter struct{ http.ResponseWriter }

func (c confinedWriter) WriteHeader(code int) {
	h := c.Header()
	for _, name := range originHeaders {
		h.Del(name)
	}
	// The sandbox gives a document an origin of its own. A browser enforces every policy, so the canister's cannot lift
	// this one.
	h.Add("Content-Security-Policy", "sandbox allow-scripts allow-forms")
	// With a Referer, one URL has many responses.
	h.Set("Cache-Control", "no-store")
	c.ResponseWriter.WriteHeader(code)
}

// Unwrap lets an http.ResponseController set deadlines.
func (c confinedWriter) Unwrap() http.ResponseWriter { return c.ResponseWriter }
