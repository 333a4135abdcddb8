package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// ErrCompacted is matched by an error of Rounds if the node's log no longer begins early enough.
var ErrCompacted = wire.ErrCompacted

func logPath(after uint64) string {
	return fmt.Sprintf("%s?after=%d", wire.LogPath, after)
}

// CountRounds returns how many rounds the log of the node at addr has after the given log index, committed or not.
func (c *Client) CountRounds(ctx context.Context, addr string, after uint64) (uint64, error) {
	response, err := c.download(ctx, http.MethodHead, addr, logPath(after))
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	return strconv.ParseUint(response.Header.Get(wire.HeaderRounds), 10, 64)
}

// Rounds downloads the rounds after the given log index from the node at addr, committed or not. It passes each round's
// log index and encoding (see fsm.DecodeRound) to the callback, and stops at the first error. The node aborts the
// download if the callback is too slow.
func (c *Client) Rounds(ctx context.Context, addr string, after uint64, each func(uint64, []byte) error) error {
	response, err := c.download(ctx, http.MethodGet, addr, logPath(after))
	if failed, ok := errors.AsType[*CallError](err); ok {
		// Replicas before 0.12 have no status for it, and writers are upgraded before replicas.
		if failed.Code == http.StatusGone || strings.Contains(failed.Reason, raft.ErrLogNotFound.Error()) {
			failed.Err = ErrCompacted
		}
	}
	if err != nil {
		return err
	}
	defer response.Body.Close()
	for {
		round, err := wire.ReadLogRound(response.Body)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("receive the log of %s: %w", addr, err)
		}
		if err := each(round.Index, round.Data); err != nil {
			return err
		}
	}
}

// HoldLog asks the node at addr to keep its log after the given index, so that Rounds can still download it. The node
// does so for five minutes, and for up to 1 GiB or a million entries. A later request of the same writer replaces this
// one.
func (c *Client) HoldLog(ctx context.Context, addr string, writer uint32, after uint64) error {
	path := fmt.Sprintf("%s?writer=%d&after=%d&rules=%d", wire.HoldPath, writer, after, fsm.NewestRules)
	return c.try(ctx, addr, call{path: path}, new(struct{}))
}

// download sends a request whose response may be long. The caller must close its body.
func (c *Client) download(ctx context.Context, method, addr, path string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+addr+path, nil)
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
	return response, nil
}
