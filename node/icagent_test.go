package node

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/agent"
	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

var (
	probe = canister.Principal(1)
	alice = envelope.NewIdentity(envelope.Secp256k1, "alice")
	bob   = envelope.NewIdentity(envelope.P256, "bob")
)

// installProbe installs the first canister, with the anonymous principal as its controller.
func (c *cluster) installProbe(client *Client) {
	c.t.Helper()
	module, err := os.ReadFile("../testdata/icclients/probe.wat")
	if err != nil {
		c.t.Fatal(err)
	}
	c.installModule(client, "probe", module)
}

// icUser sends requests to one node, and describes each outcome as a line of text.
type icUser struct {
	agent.Agent
	c *cluster
}

// user returns a user of node i. headers are names and values.
func (c *cluster) user(i int, id *envelope.Identity, headers ...string) *icUser {
	url := "http://" + c.nodes[i].HTTPAddr()
	u := &icUser{agent.Agent{HTTP: c.http, URL: url, Identity: id, Header: http.Header{}}, c}
	for ; len(headers) > 0; headers = headers[2:] {
		u.Header.Set(headers[0], headers[1])
	}
	return u
}

// want fails unless got begins with prefix and contains the other parts.
func (c *cluster) want(got, prefix string, parts ...string) {
	c.t.Helper()
	ok := strings.HasPrefix(got, prefix)
	for _, part := range parts {
		ok = ok && strings.Contains(got, part)
	}
	if !ok {
		c.t.Errorf("got %.300q, want %q with %q", got, prefix, parts)
	}
}

func counted(n uint64) string { return "replied " + string(binary.LittleEndian.AppendUint64(nil, n)) }

func (u *icUser) post(r agent.Request) *agent.Response {
	u.c.t.Helper()
	response, err := u.Send(u.c.ctx, r)
	if err != nil {
		u.c.t.Fatal(err)
	}
	return response
}

func (u *icUser) verify(encoded []byte) *certificate.Tree {
	u.c.t.Helper()
	tree, err := certificate.Verify(encoded)
	if err != nil {
		u.c.t.Fatal(err)
	}
	return tree
}

// send returns "CODE TEXT" for an HTTP status other than 200, "uncertified …" for a rejection outside the log, or the
// certified status of the request r.ID.
func (u *icUser) send(r agent.Request) string {
	u.c.t.Helper()
	switch response := u.post(r); {
	case response.Code != http.StatusOK:
		return fmt.Sprint(response.Code, " ", response.Text)
	case response.RejectCode != 0:
		return fmt.Sprintf("uncertified %d %s %s", response.RejectCode, response.ErrorCode, response.RejectMessage)
	case response.Certificate == nil:
		return response.Status + " " + string(response.Reply.Arg)
	default:
		tree := u.verify(response.Certificate)
		var parts []string
		for _, name := range []string{"status", "reply", "reject_code", "error_code", "reject_message"} {
			if value, found := tree.Lookup("request_status", string(r.ID[:]), name); found && name == "reject_code" {
				parts = append(parts, fmt.Sprint(value[0]))
			} else if found {
				parts = append(parts, string(value))
			}
		}
		return strings.Join(parts, " ")
	}
}

func (u *icUser) request(t envelope.Type, method string) agent.Request {
	return u.Sign(probe, envelope.Content{Type: t, Canister: probe, Method: method})
}

func (u *icUser) call(method string) string  { return u.send(u.request(envelope.Call, method)) }
func (u *icUser) query(method string) string { return u.send(u.request(envelope.Query, method)) }

// candid sends a request with an argument in Candid text, and returns a reply in that form too.
func (u *icUser) candid(t envelope.Type, effective, to []byte, method, arg string) string {
	u.c.t.Helper()
	encoded, err := candid.Encode(arg, nil)
	if err != nil {
		u.c.t.Fatal(err)
	}
	got := u.send(u.Sign(effective, envelope.Content{Type: t, Canister: to, Method: method, Arg: encoded}))
	if reply, replied := strings.CutPrefix(got, "replied "); replied {
		text, err := candid.Decode([]byte(reply), nil)
		return fmt.Sprint("replied ", text, " ", err)
	}
	return got
}

// manage calls the management canister about the probe. more are further fields.
func (u *icUser) manage(t envelope.Type, method, more string) string {
	return u.candid(t, probe, nil, method,
		fmt.Sprintf("(record { canister_id = principal %q; %s })", canister.PrincipalText(probe), more))
}

func (u *icUser) reading(effective []byte, path ...string) agent.Request {
	labels := make([]envelope.Blob, len(path))
	for i, label := range path {
		labels[i] = append(envelope.Blob{}, label...)
	}
	return u.Sign(effective, envelope.Content{Type: envelope.ReadState, Paths: envelope.Paths{labels}})
}

// status polls for the status of a call. It is empty if the request is unknown.
func (u *icUser) status(call agent.Request) string {
	r := u.reading(probe, "request_status", string(call.ID[:]))
	r.ID = call.ID
	return u.send(r)
}

// lookup sends a read_state request, and returns "found VALUE", "absent" or "CODE TEXT".
func (u *icUser) lookup(r agent.Request, path ...string) string {
	u.c.t.Helper()
	response := u.post(r)
	if response.Code != http.StatusOK {
		return fmt.Sprint(response.Code, " ", response.Text)
	}
	if value, found := u.verify(response.Certificate).Lookup(path...); found {
		return "found " + string(value)
	}
	return "absent"
}

func (u *icUser) read(path ...string) string { return u.lookup(u.reading(probe, path...), path...) }

// at returns r with a part of its path replaced.
func at(r agent.Request, old, new string) agent.Request {
	r.Path = strings.Replace(r.Path, old, new, 1)
	return r
}
