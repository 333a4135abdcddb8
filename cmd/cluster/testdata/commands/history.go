// Package history takes its commands in bytes, and replies with an empty interface, as a raft.FSM does. Its bug: a
// rollback to the newest revision forgets that revision.
package history

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"hash/crc32"
)

const (
	kindAppend byte = iota + 1
	kindRollback
	kindSeal
)

type (
	Append   struct{ Value string }
	Rollback struct{ Token string }
	Seal     struct{ Signature string }
)

type History struct {
	values []string
	tokens map[string]int
	want   int
}

func New() *History { return &History{tokens: map[string]int{}} }

func (h *History) Apply(data []byte) any {
	if len(data) == 0 {
		return errors.New("empty command")
	}

	switch data[0] {
	case kindAppend:
		var c Append
		if err := json.Unmarshal(data[1:], &c); err != nil {
			return err
		}
		h.values = append(h.values, c.Value)
		h.want++

		// A search can learn the token only from the JSON of this reply.
		token := fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte("salt"+c.Value)))
		h.tokens[token] = len(h.values)
		return struct{ Token string }{token}

	case kindRollback:
		var c Rollback
		if err := json.Unmarshal(data[1:], &c); err != nil {
			return err
		}
		return h.rollback(h.tokens[c.Token])

	case kindSeal:
		var c Seal
		if err := json.Unmarshal(data[1:], &c); err != nil {
			return err
		}
		return errors.New("invalid signature " + c.Signature)
	}
	return errors.New("unknown kind")
}

func (h *History) rollback(revision int) error {
	if revision == 0 || revision > len(h.values) {
		return errors.New("no such revision")
	}
	h.want = revision
	if revision == len(h.values) {
		revision--
	}
	h.values = h.values[:revision]
	return nil
}

func (h *History) Import(document []byte) error { return xml.Unmarshal(document, new(Append)) }

func (h *History) InvariantLength() bool { return len(h.values) == h.want }
