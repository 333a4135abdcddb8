package storemodel

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/snapshot"
)

// link changes the bytes on their way to the follower.
type link func([]byte) []byte

// send passes the leader's newest checkpoint to the follower. Up to three attempts are disturbed. They may succeed only
// with the right state, and must not keep an undisturbed attempt from succeeding.
func (r *run) send() error {
	attempt := pick(r.random, r.sendDelta, r.sendDelta, r.sendStream)
	for range r.random.IntN(4) {
		if attempt(r.disturb) == nil {
			return r.check(&r.follower)
		}
		if err := r.restartFollower(); err != nil {
			return err
		}
	}

	if err := attempt(func(b []byte) []byte { return b }); err != nil {
		return fmt.Errorf("send it: %w", err)
	}
	return r.check(&r.follower)
}

// disturb is a link that ends early or flips a bit.
func (r *run) disturb(b []byte) []byte {
	if r.random.IntN(2) == 0 {
		return b[:r.random.IntN(len(b))]
	}
	flipped, _ := r.flip(b)
	return flipped
}

// restartFollower reopens the follower. The files of its interrupted transfers are never synced, so it disturbs some.
func (r *run) restartFollower() error {
	entries, err := os.ReadDir(r.follower.config.Dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir() || r.random.IntN(2) == 0 {
			continue
		}
		path := filepath.Join(r.follower.config.Dir, e.Name())
		b, err := os.ReadFile(path)
		if err == nil && len(b) > 0 {
			err = overwrite(path, r.disturb(b))
		}
		if err != nil {
			return err
		}
	}
	return r.follower.reopen()
}

func (r *run) openLeader() (*snapshot.Reader, error) {
	id, err := r.leader.newestID()
	if err != nil {
		return nil, err
	}
	_, stream, err := r.leader.Open(id)
	if err != nil {
		return nil, err
	}
	return snapshot.ReaderBehind(stream)
}

// sendStream sends the whole checkpoint.
func (r *run) sendStream(over link) error {
	from, err := r.openLeader()
	if err != nil {
		return err
	}
	stream, err := io.ReadAll(from)
	if err := errors.Join(err, from.Close()); err != nil {
		return err
	}
	return r.install(over(stream))
}

// sendDelta sends the pages that the follower lacks.
func (r *run) sendDelta(over link) (err error) {
	transfer, err := r.follower.BeginTransfer()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, transfer.Close()) }()

	delta, err := r.deltaFor(transfer)
	if err != nil {
		return err
	}
	admitAll := func(*snapshot.Manifest) error { return nil }
	if err := transfer.Receive(bytes.NewReader(over(delta)), admitAll, nil); err != nil {
		return err
	}
	return r.install(transfer.Ticket())
}

func (r *run) deltaFor(transfer *snapshot.Transfer) (_ []byte, err error) {
	from, err := r.openLeader()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, from.Close()) }()

	have, err := transfer.Have(from.MaxHave())
	if err != nil {
		return nil, err
	}
	if have, err = snapshot.DecodeHave(have.Encode()); err != nil {
		return nil, err
	}

	var delta bytes.Buffer
	_, err = from.WriteDelta(&delta, have, nil)
	return delta.Bytes(), err
}

// install writes a stream or a ticket to the follower, as raft does.
func (r *run) install(b []byte) error {
	sink, err := r.create(&r.follower)
	if err != nil {
		return err
	}
	if _, err := sink.Write(b); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}
