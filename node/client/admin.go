package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// ErrAuditMismatch is matched by the error of Client.Audit if the replica has found a difference, then or earlier.
var ErrAuditMismatch = errors.New("live memory differs from the page trie")

// Audit has the node at addr compare all live memory with its state, within ClientConfig.Timeout. The error is nil only
// if the audit was complete and found no difference; see ErrAuditMismatch.
func (c *Client) Audit(ctx context.Context, addr string) (AuditReport, error) {
	var out AuditReport
	err := c.try(ctx, addr, call{path: "/v1/audit"}, &out)
	if failed, ok := errors.AsType[*CallError](err); ok && failed.Code == http.StatusConflict {
		failed.Err = ErrAuditMismatch
	}
	return out, err
}

// Backup is the state of a cluster on its way to a client.
type Backup struct {
	// Manifest says of which round and root it is.
	*snapshot.Manifest
	// Size is that of the stream in bytes.
	Size int64
	// Reader gives the stream: snapshot.Unpack takes it.
	io.Reader
	body io.Closer
}

// Close ends the transfer.
func (b *Backup) Close() error { return b.body.Close() }

// Backup asks a node for the state of its cluster, with everything that was acknowledged before; with stale for the node's own, whatever that is. It
// ends with ctx. The caller closes it.
func (c *Client) Backup(ctx context.Context, addr string, stale bool) (*Backup, error) {
	path := "http://" + addr + "/v1/backup"
	if stale {
		path += "?consistency=" + wire.ConsistencyStale
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, path, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set(wire.HeaderTimeout, c.cfg.Timeout.String())
	response, err := wire.SendRequest(c.http, request)
	if err != nil {
		return nil, &CallError{Outcome: OutcomeRefused, Address: addr, Reason: err.Error(), Err: err}
	}
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		answer, err := io.ReadAll(io.LimitReader(response.Body, wire.MaxReadBody))
		return nil, errors.Join(c.failed(addr, response.StatusCode, answer), err)
	}
	m, stream, err := snapshot.StreamManifest(response.Body)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("what %s sends is no backup: %w", addr, err), response.Body.Close())
	}
	return &Backup{Manifest: m, Size: response.ContentLength, Reader: stream, body: response.Body}, nil
}

// Logs asks one node for the lines of its log from a number on. With wait it answers when there is one, or after that time.
func (c *Client) Logs(ctx context.Context, addr string, from uint64, wait time.Duration) (LogReport, error) {
	var out LogReport
	path := fmt.Sprintf("/v1/logs?from=%d&wait=%v", from, wait)
	return out, c.try(ctx, addr, call{method: http.MethodGet, path: path}, &out)
}

// Members asks for the members, as of everything that was acknowledged before.
func (c *Client) Members(ctx context.Context) (out MembersReport, err error) {
	err = c.exchange(ctx, call{method: http.MethodGet, path: "/v1/members", repeatable: true, reads: true}, &out)
	return out, err
}

// ChangeMembers begins a change of the members, as Node.ChangeMembers does. It is tried again until ctx ends. Members tells when it is carried out.
func (c *Client) ChangeMembers(ctx context.Context, change MemberChange) (out MembersReport, err error) {
	if err := wire.ValidateChange(change); err != nil {
		return out, err
	}
	body, _ := json.Marshal(change) // it has only texts
	err = c.exchange(ctx, call{path: "/v1/members", body: body, repeatable: true}, &out)
	return out, err
}
