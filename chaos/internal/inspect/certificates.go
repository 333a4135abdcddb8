package inspect

import (
	"bytes"
	"crypto/ed25519"
	"encoding/binary"
	"fmt"
	"math"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/agent"
	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// subnet reads the certificate with the subnet's keys and canister ranges, as an agent does before its first query. The
// certificate must not be older than the replica's status. The keys must verify the signature on the answer to a query.
func (p *probe) subnet() error {
	s, err := p.status()
	if err != nil {
		return err
	}
	id := string(subnetPrincipal())
	tree, err := p.certified(agentRequest(nil, []byte(id),
		readOf([]string{"subnet", id}, []string{"subnet", id, "metrics"}, []string{"canister_ranges", id})))
	if err != nil {
		return err
	}
	// The replica has applied only committed rounds, so a linearizable read includes them.
	at, _ := tree.Lookup("time")
	if time, _ := binary.Uvarint(at); int64(time) < s.Time {
		return wrong("the certificate has the time %d, after a status with the time %d", time, s.Time)
	}
	all := envelope.Marshal([][2][]byte{{{}, bytes.Repeat([]byte{0xff}, envelope.MaxPrincipalBytes)}})
	if err := hasLeaves(tree, []leaf{
		{[]string{"subnet", id, "public_key"}, certificate.RootKey()},
		{[]string{"subnet", id, "canister_ranges"}, all},
		{[]string{"canister_ranges", id, ""}, all},
	}); err != nil {
		return err
	}
	if metrics, _ := tree.Lookup("subnet", id, "metrics"); !bytes.Contains(metrics, []byte("num_canisters")) {
		return wrong("the subnet's metrics are %.100q", metrics)
	}
	return p.signedQuery(tree)
}

// signedQuery checks that a node of the subnet signs the rejection of a query to a canister that does not exist.
func (p *probe) signedQuery(subnet *certificate.Tree) error {
	const destinationInvalid = 3
	query := queryOf(absentPrincipal, "m")
	response, err := p.send(agentRequest(nil, absentPrincipal, query))
	if err != nil {
		return err
	}
	if response.RejectCode != destinationInvalid || len(response.Signatures) != 1 {
		return wrong("a query to no canister gets the reject code %d and %d signatures, want %d and 1",
			response.RejectCode, len(response.Signatures), destinationInvalid)
	}
	signed := response.Signatures[0]
	der, _ := subnet.Lookup("subnet", string(subnetPrincipal()), "node", string(signed.Identity), "public_key")
	key, _ := bytes.CutPrefix(der, []byte(envelope.Ed25519))
	if len(key) != ed25519.PublicKeySize || !ed25519.Verify(key, rejectPayload(query, response), signed.Signature) {
		return wrong("no node of the subnet has signed the answer to a query")
	}
	return nil
}

// rejectPayload returns the bytes that a node signs when it rejects an anonymous query.
func rejectPayload(query envelope.Content, r *agent.Response) []byte {
	query.Sender = []byte(envelope.Anonymous)
	id := query.ID()
	hash := envelope.HashMap(envelope.Bytes("status", r.Status), envelope.Bytes("request_id", id[:]),
		envelope.Nat("timestamp", r.Signatures[0].Timestamp), envelope.Nat("reject_code", r.RejectCode),
		envelope.Bytes("reject_message", r.RejectMessage), envelope.Bytes("error_code", r.ErrorCode))
	return append([]byte("\x0bic-response"), hash[:]...)
}

// leaf is a path of the state tree with its expected value. A nil value means that the path must be absent.
type leaf struct {
	path  []string
	value []byte
}

func hasLeaves(tree *certificate.Tree, leaves []leaf) error {
	for _, l := range leaves {
		if got, found := tree.Lookup(l.path...); found != (l.value != nil) || !bytes.Equal(got, l.value) {
			return wrong("the certificate has %.100q at %q, want %.100q", got, strings.Join(l.path, "/"), l.value)
		}
	}
	return nil
}

// metadata checks the certified module hash, controllers and metadata of the site's canister. Only its controller, the
// anonymous principal, may read private metadata.
func (p *probe) metadata() error {
	site, err := p.sitePrincipal()
	if err != nil {
		return err
	}
	below := func(labels ...string) []string { return append([]string{"canister", string(site)}, labels...) }
	private := below("metadata", "secret")
	leaves := []leaf{
		{below("module_hash"), p.module.Hash[:]},
		{below("controllers"), envelope.Marshal([][]byte{[]byte(envelope.Anonymous)})},
		{below("metadata", "candid:service"), []byte(siteService)},
		{below("metadata", "absent"), nil},
		{private, []byte(siteSecret)},
	}
	var paths [][]string
	for _, l := range leaves {
		paths = append(paths, l.path)
	}
	tree, err := p.certified(agentRequest(nil, site, readOf(paths...)))
	if err != nil {
		return err
	}
	if err := hasLeaves(tree, leaves); err != nil {
		return err
	}
	return p.fetchAll(agentRequest(testUser("user"), site, readOf(private)).refused(403, "is private"),
		agentRequest(nil, site, readOf(private)).with(fromPage).refused(403, "is private"))
}

// call visits the site with a signed or an anonymous call. The call must count once although it is sent twice, and only
// its sender may read its status.
func (p *probe) call() error {
	site, err := p.sitePrincipal()
	if err != nil {
		return err
	}
	var sender *envelope.Identity
	if p.random.IntN(2) == 0 {
		sender = testUser("user")
	}
	content := callOf(site, "http_request_update", p.random.Uint64())
	_, id := sender.Sign(content)
	call, status := agentRequest(sender, site, content), readOf([]string{"request_status", string(id[:])})
	p.visits.most++
	first, err := p.certifiedReply(call, id)
	if err != nil {
		return err
	}
	if err := p.counted("the call", pageBody(first), p.visits.least+1); err != nil {
		return err
	}
	for _, again := range []request{call, agentRequest(sender, site, status)} {
		if reply, err := p.certifiedReply(again, id); err != nil {
			return err
		} else if !bytes.Equal(reply, first) {
			return wrong("the call has replied %x, but %s certifies %x", pageBody(first), again.path, pageBody(reply))
		}
	}
	if sender == nil {
		return p.fetchAll(agentRequest(nil, site, status).with(fromPage).refused(403, "a web page may not read"))
	}
	limited := sender.Delegate(testUser("delegate"),
		envelope.Delegation{Expiration: math.MaxInt64, Targets: []envelope.Blob{absentPrincipal}})
	return p.fetchAll(agentRequest(nil, site, status).refused(403, "only the sender"),
		agentRequest(sender, absentPrincipal, status).refused(403, "read its status there"),
		agentRequest(limited, site, status).refused(403, "targets of a delegation"))
}

// certifiedReply sends a call, or a request for the status of a finished call, and returns the call's reply.
func (p *probe) certifiedReply(r request, id envelope.Hash) ([]byte, error) {
	tree, err := p.certified(r)
	if err != nil {
		return nil, err
	}
	switch status, _ := tree.Lookup("request_status", string(id[:]), "status"); string(status) {
	case "replied":
		reply, _ := tree.Lookup("request_status", string(id[:]), "reply")
		return reply, nil
	case "done": // the workload's results have displaced the reply
		return nil, fmt.Errorf("%s: the call has the status %s", r.path, status)
	default:
		return nil, wrong("%s certifies the status %q for a finished call", r.path, status)
	}
}
