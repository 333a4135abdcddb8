package httpapi

import (
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
	"github.com/lockstep-raft/lockstep/node/access"
	"github.com/lockstep-raft/lockstep/node/internal/icapi"
)

// headerPage marks a request that a node sends on behalf of a web page. Such requests have fewer rights than others, so
// the header needs no authentication.
const headerPage = "Lockstep-Page"

// tokenPrefix starts a URL path that carries an access token: /token/TOKEN/api/…. This is for the icp tool, which
// cannot set a header but keeps the path of its configured URL.
const tokenPrefix = "/token/"

// icRoute returns the route if r is for the Internet Computer's interface. It moves a token from the path to a header.
func icRoute(r *http.Request) (icapi.Route, bool) {
	rest, hasToken := strings.CutPrefix(r.URL.Path, tokenPrefix)
	if !hasToken {
		return icapi.RouteOf(r.URL.Path)
	}
	token, path, _ := strings.Cut(rest, "/")
	route, found := icapi.RouteOf("/" + path)
	if found {
		r.URL.Path, r.URL.RawPath = "/"+path, ""
		r.Header.Set("Authorization", "Bearer "+token)
	}
	return route, found
}

// guardIC checks the token, host and origin of a request to the Internet Computer's interface, and serves it.
func (s *Server) guardIC(g *originGuard, route icapi.Route, w http.ResponseWriter, r *http.Request) {
	origin, method := r.Header.Get("Origin"), http.MethodPost
	if route.Type == "" {
		method = http.MethodGet
	}
	invited := origin != "" && (g.allowed[origin] || s.isSiteOrigin(g, origin, r.Host))
	refusal, asPost := g.checkHost(r), &http.Request{Method: http.MethodPost, Header: r.Header, Host: r.Host}
	if refusal == nil && !invited && g.origins.Check(asPost) != nil {
		refusal = fmt.Errorf("pages of the origin %.200q may not call canisters here: "+
			"serve the page from a canister, or start the replicas with --allow-origin", origin)
	}
	w.Header().Set("Vary", "Origin")
	if refusal == nil && invited {
		w.Header().Set("Access-Control-Allow-Origin", origin)
		if r.Method == http.MethodOptions { // a preflight request has no token
			w.Header().Set("Access-Control-Allow-Methods", method)
			w.Header().Set("Access-Control-Allow-Headers", "Authorization, Content-Type")
			w.Header().Set("Access-Control-Max-Age", "600")
			w.WriteHeader(http.StatusNoContent)
			return
		}
	}
	role, denial := s.authorize(r)
	if denial == nil && role != access.Write && route.Type == envelope.Call {
		denial = forbidden(role, "calls", access.Write)
	}
	switch _, onSite := g.site(r); {
	case denial != nil:
		s.cfg.Metrics.Denied.Inc()
		deny(w, denial)
	case refusal != nil:
		http.Error(w, refusal.Error(), http.StatusForbidden)
	case r.Method != method:
		w.Header().Set("Allow", method)
		http.Error(w, "this path takes only "+method, http.StatusMethodNotAllowed)
	default:
		// The last argument says whether a web page sent the request. A page cannot hide that: browsers send Origin
		// with every POST, and do not let a page remove it.
		s.serveIC(w, r, route, onSite || origin != "" || r.Header.Get("Sec-Fetch-Site") != "" || fromPage(r))
	}
}

// fromPage reports whether a node has marked r as a web page's request.
func fromPage(r *http.Request) bool { return r.Header.Get(headerPage) != "" }

// isSiteOrigin reports whether a request's origin is the web site of a canister on this node, such as
// http://NAME.localhost:PORT. The request's Host header (host) must be a loopback address with the same port as the
// origin. Otherwise the origin's port may belong to any program on the browser's machine.
func (s *Server) isSiteOrigin(g *originGuard, origin, host string) bool {
	u, err := url.Parse(origin)
	if err != nil || (u.Scheme == "https") != (s.cfg.Keys != nil) || !isLoopback(hostName(host)) {
		return false
	}
	_, port, _ := net.SplitHostPort(host)
	_, isSite := g.site(&http.Request{Host: u.Host})
	return isSite && u.Port() == port
}

func isLoopback(name string) bool {
	return name == "localhost" || strings.HasSuffix(name, ".localhost") || net.ParseIP(name).IsLoopback()
}

// ValidateOrigin checks an entry of Config.AllowOrigins, which must be written as browsers send it.
func ValidateOrigin(origin string) error {
	u, err := url.Parse(origin)
	if err != nil || !slices.Contains([]string{"http", "https"}, u.Scheme) || u.Hostname() == "" ||
		strings.Contains(origin, "*") {
		return fmt.Errorf("%q must be an origin such as http://localhost:5173", origin)
	}
	usual := map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
	if want := u.Scheme + "://" + strings.TrimSuffix(strings.ToLower(u.Host), usual); origin != want {
		return fmt.Errorf("%q must be written %s", origin, want)
	}
	return nil
}
