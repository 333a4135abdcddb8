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

// ErrAuditMismatch means that the replica has found a difference between a canister's live memory and its committed
// pages, in this audit or an earlier one. Test the error of Client.Audit for it with errors.Is.
var ErrAuditMismatch = errors.New("live memory differs from the page trie")

// Audit makes the node at addr compare its canisters' live memories with their committed pages, within Config.Timeout.
// The error is nil only if the audit completed and found no difference; see [ErrAuditMismatch].
func (c *Client) Audit(ctx context.Context, addr string) (AuditReport, error) {
	var out AuditReport
	err := c.try(ctx, addr, call{path: "/v1/audit"}, &out)
	if failed, ok := errors.AsType[*CallError](err); ok && failed.Code == http.StatusConflict {
		failed.Err = ErrAuditMismatch
	}
	return out, err
}

// Backup is a checkpoint that is being downloaded.
type Backup struct {
	// Manifest identifies the checkpoint's round and root.
	*snapshot.Manifest
	// Size is the length of the stream in bytes.
	Size int64
	// Reader is the stream, in the format that snapshot.Unpack reads.
	io.Reader
	body io.Closer
}

// Close ends the transfer.
func (b *Backup) Close() error { return b.body.Close() }

// Backup downloads a checkpoint that includes all acknowledged messages. If stale is set, it downloads the state of
// the node at addr instead, which needs no leader. Canceling ctx aborts the download. The caller must close the
// result.
func (c *Client) Backup(ctx context.Context, addr string, stale bool) (*Backup, error) {
	path := "/v1/backup"
	if stale {
		path += "?consistency=" + wire.ConsistencyStale
	}
	return c.backup(ctx, addr, path)
}

// ExtraBackup is like Backup, but the leader keeps its older checkpoints and its log as they would be without it.
// Frequent backups then do not shorten how far back its folder reaches.
func (c *Client) ExtraBackup(ctx context.Context, addr string) (*Backup, error) {
	return c.backup(ctx, addr, "/v1/backup?checkpoint=optional")
}

func (c *Client) backup(ctx context.Context, addr, path string) (*Backup, error) {
	response, err := c.download(ctx, http.MethodGet, addr, path)
	if err != nil {
		return nil, err
	}
	m, stream, err := snapshot.StreamManifest(response.Body)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("the response of %s is not a backup: %w", addr, err), response.Body.Close())
	}
	return &Backup{Manifest: m, Size: response.ContentLength, Reader: stream, body: response.Body}, nil
}

// Logs returns a node's log lines, starting at line number from. If there are none yet, the node waits for one, at most
// for the given duration.
func (c *Client) Logs(ctx context.Context, addr string, from uint64, wait time.Duration) (LogReport, error) {
	var out LogReport
	path := fmt.Sprintf("/v1/logs?from=%d&wait=%v", from, wait)
	err := c.try(ctx, addr, call{method: http.MethodGet, path: path}, &out)
	return out, err
}

// Members returns the membership. The read is linearizable.
func (c *Client) Members(ctx context.Context) (out MembersReport, err error) {
	err = c.exchange(ctx, call{method: http.MethodGet, path: "/v1/members", repeatable: true, reads: true}, &out)
	return out, err
}

// ChangeMembers starts a membership change, retrying until ctx is done. Poll [Client.Members] to see when it is
// complete.
func (c *Client) ChangeMembers(ctx context.Context, change MemberChange) (out MembersReport, err error) {
	if err := wire.ValidateChange(change); err != nil {
		return out, err
	}
	body, _ := json.Marshal(change) // strings always encode
	err = c.exchange(ctx, call{path: "/v1/members", body: body, repeatable: true}, &out)
	return out, err
}
