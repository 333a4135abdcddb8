package inspect

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/agent"
	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

const (
	cborBody = "Content-Type: application/cbor"
	// fromPage marks a request as one from a canister's web page.
	fromPage = "\nOrigin: {site}"
	// requestLifetime is the time until a signed request expires.
	requestLifetime = 4 * time.Minute
)

// absentPrincipal is the principal of a canister that does not exist.
var absentPrincipal = canister.Principal(1 << 50)

// testUser returns an identity that controls no canister. Its signatures are deterministic.
func testUser(name string) *envelope.Identity {
	return envelope.NewIdentity(envelope.Ed25519, "lockstep inspection "+name)
}

// subnetPrincipal returns the principal of the cluster as a subnet.
func subnetPrincipal() []byte { return envelope.Principal(certificate.RootKey()) }

// agentRequest returns a request to the Internet Computer's interface with the content c. The identity signs it, or is
// nil for an anonymous request. The effective principal is the canister or subnet in the request's URL.
func agentRequest(from *envelope.Identity, effective []byte, c envelope.Content) request {
	signed, _ := from.Sign(c)
	kind := "canister"
	if len(effective) == envelope.MaxPrincipalBytes {
		kind = "subnet"
	}
	return request{method: post, header: cborBody, body: string(envelope.Marshal(signed)),
		path: fmt.Sprintf("/api/v3/%s/%s/%s", kind, canister.PrincipalText(effective), c.Type)}
}

func expiry() uint64 { return uint64(time.Now().Add(requestLifetime).UnixNano()) }

// readOf returns the content of a read_state request for the given paths of the state tree.
func readOf(paths ...[]string) envelope.Content {
	c := envelope.Content{Type: envelope.ReadState, Expiry: expiry(), Paths: make(envelope.Paths, len(paths))}
	for i, path := range paths {
		for _, label := range path {
			c.Paths[i] = append(c.Paths[i], envelope.Blob(label))
		}
	}
	return c
}

// queryOf returns the content of a query without an argument.
func queryOf(target []byte, method string) envelope.Content {
	return envelope.Content{Type: envelope.Query, Expiry: expiry(), Canister: target, Method: method,
		Arg: envelope.Blob{}}
}

// callOf returns the content of a call without an argument.
func callOf(target []byte, method string, nonce uint64) envelope.Content {
	c := queryOf(target, method)
	c.Type, c.Nonce = envelope.Call, binary.BigEndian.AppendUint64(nil, nonce)
	return c
}

// send sends a valid request to the Internet Computer's interface, and decodes the answer.
func (p *probe) send(r request) (*agent.Response, error) {
	a := agent.Agent{HTTP: p.http, URL: p.scheme() + p.address(), Header: http.Header{}}
	if token := p.cfg.Client.Token; token != "" {
		a.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := a.Send(p.ctx, agent.Request{Path: r.path, Body: []byte(r.body)})
	switch {
	case err != nil:
		return nil, err
	case response.Code == http.StatusAccepted || slices.Contains(unavailable, response.Code):
		return nil, fmt.Errorf("%s: status %d: %.200s", r.path, response.Code, response.Text)
	case response.Code != http.StatusOK:
		return nil, wrong("%s gets status %d and %.200q", r.path, response.Code, response.Text)
	}
	return response, nil
}

// certified sends a valid call or read_state request, and returns the tree of its verified certificate.
func (p *probe) certified(r request) (*certificate.Tree, error) {
	response, err := p.send(r)
	if err != nil {
		return nil, err
	}
	if response.Certificate == nil {
		return nil, wrong("%s gets no certificate: %.200q", r.path, response.RejectMessage)
	}
	tree, err := certificate.Verify(response.Certificate)
	if err != nil {
		return nil, wrong("%s: %v", r.path, err)
	}
	return tree, nil
}

// fixedAgentRequests returns requests to the Internet Computer's interface that always get the same answer, like
// fixedRequests. No answer depends on the cluster's time or rule set.
func fixedAgentRequests() []request {
	const status = "/api/v2/status"
	here, subnet, user := absentPrincipal, subnetPrincipal(), testUser("user")
	read := func(effective []byte, path ...string) request { return agentRequest(nil, effective, readOf(path)) }
	valid, expired, forger := read(here, "time"), readOf([]string{"time"}), *user
	expired.Expiry, forger.SignPayload = 1, testUser("forger").SignPayload
	call := agentRequest(nil, here, callOf(here, "m", 0))
	call.credentials = readToken
	return []request{
		{path: status, says: string(certificate.RootKey())},
		{path: "/token/{token}" + status, credentials: pathToken, says: string(certificate.RootKey())},
		{path: "/token/x" + status, credentials: noToken, status: 401, says: "token"},
		{method: http.MethodOptions, path: valid.path, header: "Origin: {site}", status: 204,
			shows: "Access-Control-Allow-Origin: {site}"},
		call.refused(403, "role read"),
		valid.with("\nOrigin: http://unknown.invalid").refused(403, "--allow-origin"),
		agentRequest(nil, here, queryOf([]byte{}, "list_canisters")).with(fromPage).refused(403, "a web page"),
		agentRequest(&forger, here, readOf([]string{"time"})).refused(400, "sender_sig"),
		agentRequest(user, here, expired).refused(400, "Invalid request expiry"),

		{path: valid.path, status: 405, shows: "Allow: POST"},
		{method: post, path: valid.path, body: valid.body, status: 415, says: "application/cbor"},
		{method: post, path: valid.path, header: cborBody, body: "x", status: 400},
		{method: post, path: "/api/v3/canister/x/query", header: cborBody, status: 400, says: "path:"},
		{method: post, path: "/api/v9/canister/x/query", header: cborBody, status: 404, says: "nothing at"},
		{method: post, path: call.path, header: cborBody, body: valid.body, status: 400, says: "request_type is"},
		agentRequest(nil, canister.Principal(1), queryOf(here, "m")).refused(400, "but the request is for"),
		agentRequest(nil, subnet, queryOf(here, "m")).refused(400, "a subnet's path"),
		read(user.Principal(), "time").refused(400, "there is no subnet"),
		read(here, "x").refused(400, "cannot be requested"),
		read(here, "canister_ranges", string(subnet)).refused(400, "can only be read at"),
		read(here, "subnet", string(subnet), "metrics").refused(400, "can only be read at"),
		read(subnet, "canister", string(here), "module_hash").refused(400, "can only be read at"),
		read(here, "canister", string(here), "metadata", "\xff").refused(400, "UTF-8"),
		read(here, "request_status", "x").refused(400, "a request ID has"),
	}
}
