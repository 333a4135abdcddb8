package offline

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
)

// logContents holds the readable entries of a log by index, and its term and vote.
type logContents struct {
	entries        map[uint64]raft.Log
	term, voteTerm uint64
	vote           string
}

// readLog reads as much of a log file as "cluster import" can, with checksums.
func readLog(path string) (*logContents, error) {
	store, err := logstore.Salvage(path)
	if err != nil {
		return nil, err
	}
	defer store.Close()
	return contentsOf(raftguard.CheckedLog(store), raftguard.StrictStable(store))
}

// contentsOf reads the stores. It leaves out missing and corrupt entries. An unreadable term or vote is left zero.
func contentsOf(log raft.LogStore, stable raft.StableStore) (*logContents, error) {
	first, last, err := replicadir.Ends(log)
	if err != nil {
		return nil, err
	}
	c := &logContents{entries: map[uint64]raft.Log{}}
	for index := max(first, 1); index <= last; index++ {
		var e raft.Log
		if log.GetLog(index, &e) == nil {
			c.entries[index] = e
		}
	}
	v, _ := logstore.ReadVote(stable)
	c.term, c.voteTerm, c.vote = v.CurrentTerm, v.Term, v.Candidate
	return c, nil
}

func sameEntry(a, b raft.Log) bool {
	return a.Index == b.Index && a.Term == b.Term && a.Type == b.Type && bytes.Equal(a.Data, b.Data) &&
		bytes.Equal(a.Extensions, b.Extensions)
}

// differsFrom returns an error that names the first difference between c and want, or nil.
func (c *logContents) differsFrom(want *logContents) error {
	if c.term != want.term || c.voteTerm != want.voteTerm || c.vote != want.vote {
		return fmt.Errorf("it has term %d and vote %q of term %d, want term %d and vote %q of term %d", c.term, c.vote,
			c.voteTerm, want.term, want.vote, want.voteTerm)
	}
	for _, index := range slices.Sorted(maps.Keys(want.entries)) {
		if !sameEntry(c.entries[index], want.entries[index]) {
			return fmt.Errorf("entry %d is missing or has changed", index)
		}
	}
	return nil
}

// corruptLog flips random bits of a log, one at a time. The log may then be refused or lose entries, but must not
// return an altered entry.
func (o *operator) corruptLog(c *replicaCopy) error {
	want, err := o.readLog(c.log)
	if err != nil {
		return err
	}
	data, err := os.ReadFile(c.log)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(c.log, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	for range trials(2 * c.logBytes) { // a log is read twice: for its structure, and for its entries
		at := o.logOffset(data)
		if _, err := file.WriteAt([]byte{data[at] ^ 1<<o.random.IntN(8)}, int64(at)); err != nil {
			return err
		}
		if got, err := o.readLog(c.log); err == nil {
			if index := got.altered(want); index != 0 {
				return fmt.Errorf("after a flipped bit in byte %d, the log returns an altered entry %d", at, index)
			}
		}
		if _, err := file.WriteAt(data[at:at+1], int64(at)); err != nil {
			return err
		}
	}
	return nil
}

// altered returns the index of the first entry that differs from want's entry of the same index and term, or 0. It
// ignores entries whose terms differ: the loss of the newest writes can bring back entries that Raft had truncated.
func (c *logContents) altered(want *logContents) uint64 {
	for _, index := range slices.Sorted(maps.Keys(c.entries)) {
		if got, was := c.entries[index], want.entries[index]; got.Term == was.Term && !sameEntry(got, was) {
			return index
		}
	}
	return 0
}

// logOffset returns an offset in a written block of a log file. Most are near the block's start, where bbolt keeps a
// page's header and the positions of its elements.
func (o *operator) logOffset(data []byte) int {
	const blockBytes = 4096
	var used []int
	for at := 0; at+blockBytes <= len(data); at += blockBytes {
		if slices.Max(data[at:at+edgeBytes]) != 0 {
			used = append(used, at)
		}
	}
	if len(used) == 0 {
		return o.random.IntN(len(data))
	}
	return used[o.random.IntN(len(used))] + o.random.IntN([]int{edgeBytes, edgeBytes, blockBytes}[o.random.IntN(3)])
}

// releaseAndAdopt converts the log for plain hashicorp/raft, and back, as users of package raftguard do. Entries, term
// and vote must survive both steps.
func (o *operator) releaseAndAdopt(c *replicaCopy) error {
	if !c.isBolt() { // the other store cannot rewrite entries
		return errNothing
	}
	store, err := logstore.Open(c.log, logstore.Bolt)
	if err != nil {
		return err
	}
	defer store.Close()
	checked := func() (*logContents, error) {
		return contentsOf(raftguard.CheckedLog(store), raftguard.CheckedStable(store))
	}
	want, err := checked()
	if err != nil {
		return err
	}
	compare := func(got *logContents, err error) error {
		if err != nil {
			return err
		}
		return got.differsFrom(want)
	}
	if refused := o.release(store, store); refused != nil { // for example, if the replica has yet to regain its term
		if err := compare(checked()); err != nil {
			return fmt.Errorf("the log has changed, although Release failed (%w): %w", refused, err)
		}
		return errNothing
	}
	if err := compare(contentsOf(store, store)); err != nil {
		return fmt.Errorf("after Release: %w", err)
	}
	if err := o.adopt(store, store); err != nil {
		return err
	}
	if err := compare(checked()); err != nil {
		return fmt.Errorf("after Adopt: %w", err)
	}
	return nil
}
