package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/node/access"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// securedListener accepts connections with TLS.
type securedListener struct {
	net.Listener
	keys *access.Keys
}

func (l securedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.keys.Accept(conn), nil
}

// connKey is the key of a request's *access.Conn in its context.
type connKey struct{}

// secure enables TLS on the client port and for requests to other nodes, if the node has certificates. It then reloads
// their files on changes until ctx ends.
func (s *Server) secure(ctx context.Context) {
	keys := s.cfg.Keys
	if keys == nil {
		return
	}
	s.listener = securedListener{s.listener, keys}
	s.http.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		return context.WithValue(ctx, connKey{}, c)
	}
	wire.SecureClient(s.peerClient, "").DialTLSContext = s.dialPeer
	s.serving.Go(func() { keys.Watch(ctx, s.cfg.Logger) })
}

// dialPeer connects to the client port of a member.
func (s *Server) dialPeer(ctx context.Context, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.PeerTimeout)
	defer cancel()
	for _, p := range s.backend.Peers() {
		if p.HTTP != addr {
			continue
		}
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return s.cfg.Keys.Dial(ctx, conn, p.ID)
	}
	return nil, fmt.Errorf("no member has its client port at %s", addr)
}

var errPlainRequest = errors.New("this port needs TLS: use https://, " +
	"and name the cluster's ca.crt with --ca or LOCKSTEP_CA (curl: --cacert)")

// authorize returns the sender's role. If the node requires tokens, it removes the client's token from the request,
// since a canister's web site sees all headers.
func (s *Server) authorize(r *http.Request) (access.Role, *wire.StatusError) {
	cfg := &s.cfg
	if cfg.Keys == nil {
		return access.Write, nil
	}
	conn := r.Context().Value(connKey{}).(*access.Conn)
	if !conn.Secure() {
		return "", &wire.StatusError{Code: http.StatusBadRequest, Err: errPlainRequest}
	}
	// A request that another replica forwards needs no token: that replica has already checked the client's role. If
	// the forwarding replica is not accepted, status 503 makes the client try another one.
	if id, err := conn.Replica(); err != nil {
		return "", &wire.StatusError{Code: http.StatusServiceUnavailable, Err: err}
	} else if id != "" {
		if _, member := s.backend.Peer(id); !member {
			return "", &wire.StatusError{
				Code: http.StatusServiceUnavailable,
				Err:  fmt.Errorf("node %s does not know node %s as a member: ask another replica", cfg.ID, id),
			}
		}
		return access.Write, nil
	}
	role, err := conn.Admit(tokenOf(r))
	if err != nil {
		return "", &wire.StatusError{Code: http.StatusUnauthorized, Err: err}
	}
	if cfg.TokensFile != "" {
		r.Header.Del("Authorization")
	}
	return role, nil
}

// tokenOf returns a request's bearer token or basic-auth password.
func tokenOf(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		_, token, _ = r.BasicAuth()
	}
	return strings.TrimSpace(token)
}

// deny rejects a request without waiting for its body, and closes the connection. It reveals nothing about the cluster.
func deny(w http.ResponseWriter, why *wire.StatusError) {
	// Limit how long net/http waits for the rest of the body. The error is ignored: the internal request that a
	// canister's web site makes has no connection.
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(time.Second))
	w.Header().Set("Connection", "close")
	if why.Code == http.StatusUnauthorized {
		w.Header()["Www-Authenticate"] = []string{`Basic realm="Lockstep: the token is the password"`,
			`Bearer realm="Lockstep"`}
	}
	writeJSON(w, why.Code, wire.Failure{Error: why.Error(), Outcome: wire.OutcomeRefused})
}

// restrictedTo wraps next for clients whose token has a role below write: it refuses every route that needs more. A
// request that matches no route needs the role write.
func (s *Server) restrictedTo(role access.Role, next http.Handler) http.Handler {
	routes, roles := s.routes(), map[string]access.Role{}
	for _, r := range s.routeTable() {
		roles[r.pattern] = r.role
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, pattern := routes.Handler(r)
		if needed := cmp.Or(roles[pattern], access.Write); !role.Includes(needed) {
			deny(w, forbidden(role, r.Method+" "+r.URL.Path, needed))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// forbidden returns the refusal of an action that needs a higher role than the token has.
func forbidden(role access.Role, action string, needed access.Role) *wire.StatusError {
	return &wire.StatusError{Code: http.StatusForbidden, Err: fmt.Errorf(
		"the token has the role %s, which does not allow %s: use a token with the role %s", role, action, needed)}
}
