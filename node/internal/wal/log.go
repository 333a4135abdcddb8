package wal

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// keptBuffer bounds the size of the buffer that is reused between appends.
const keptBuffer = 4 << 20

// errNotFound has the text by which raft recognizes a missing key.
var errNotFound = errors.New("not found")

// Log is an open file. It is a raft.LogStore and a raft.StableStore.
type Log struct {
	stream *stream

	// writing is held during a change. It guards the fields below.
	writing sync.Mutex
	head    head
	end     position
	buffer  []byte
	failed  error

	// mu guards contents; changing it requires both locks. A reader holds mu until it has read its bytes, so that their
	// slot cannot be reused meanwhile.
	mu       sync.RWMutex
	contents contents
}

// FirstIndex implements raft.LogStore.
func (l *Log) FirstIndex() (uint64, error) {
	first, _ := l.span()
	return first, nil
}

// LastIndex implements raft.LogStore.
func (l *Log) LastIndex() (uint64, error) {
	_, last := l.span()
	return last, nil
}

func (l *Log) span() (first, last uint64) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if p := l.contents.places; len(p) > 0 {
		return p[0].index, p[len(p)-1].index
	}
	return 0, 0
}

// GetLog implements raft.LogStore. It returns a *DamageError if the entry cannot be decoded.
func (l *Log) GetLog(index uint64, entry *raft.Log) error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	i, found := l.contents.find(index)
	if !found {
		return raft.ErrLogNotFound
	}
	p := l.contents.places[i]
	stored, err := l.stream.read(p.at, p.bytes)
	if err != nil {
		return err
	}
	var valid bool
	if *entry, valid = decodeEntry(stored); !valid {
		return l.damagedAt(p.at, "an entry")
	}
	return nil
}

// Entries passes the stored bytes of every entry to the callback, by ascending index. It stops at the first error.
func (l *Log) Entries(each func(index uint64, stored []byte) error) error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, p := range l.contents.places {
		stored, err := l.stream.read(p.at, p.bytes)
		if err == nil {
			err = each(p.index, stored)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// StoreLog implements raft.LogStore.
func (l *Log) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore. An entry replaces the one that has its index.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	table := make([]byte, 0, len(entries)*rowBytes)
	for _, e := range entries {
		table = appendRow(table, rowEntry, e.Index, entryBytes(e))
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	return l.append(table, entries)
}

// DeleteRange implements raft.LogStore. The record that it writes also repeats all key-value pairs, so that older
// records can be discarded once their entries are deleted.
func (l *Log) DeleteRange(low, high uint64) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	at, table := l.end, appendRow(nil, rowDeletion, low, high)
	for _, key := range slices.Sorted(maps.Keys(l.contents.values)) {
		table = appendValue(table, key, l.contents.values[key])
	}
	if err := l.append(table, nil); err != nil {
		return err
	}
	l.failed = l.compact(l.contents.oldest(at))
	return l.failed
}

// compact discards the records before start, and frees the file slots that held them. It does nothing if no whole slot
// would become free.
func (l *Log) compact(start position) error {
	if start.extent() == l.head.start.extent() {
		return nil
	}
	l.head.start = start
	if err := errors.Join(l.head.write(l.stream.disk), l.stream.disk.Sync()); err != nil {
		return err
	}
	l.stream.release(start)
	return nil
}

// Set implements raft.StableStore.
func (l *Log) Set(key, value []byte) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	return l.append(appendValue(nil, string(key), value), nil)
}

// Get implements raft.StableStore.
func (l *Log) Get(key []byte) ([]byte, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	value, found := l.contents.values[string(key)]
	if !found {
		return nil, errNotFound
	}
	return bytes.Clone(value), nil
}

// SetUint64 implements raft.StableStore.
func (l *Log) SetUint64(key []byte, value uint64) error {
	return l.Set(key, be.AppendUint64(nil, value))
}

// GetUint64 implements raft.StableStore.
func (l *Log) GetUint64(key []byte) (uint64, error) {
	value, err := l.Get(key)
	if err != nil {
		return 0, err
	}
	if len(value) != 8 {
		return 0, fmt.Errorf("value %s has %d bytes, which is not the size of a number", key, len(value))
	}
	return be.Uint64(value), nil
}

// append writes a record, and makes it visible to readers once it is durable.
func (l *Log) append(table []byte, entries []*raft.Log) error {
	if l.failed != nil {
		return l.failed
	}
	r := record{at: l.end, table: table}
	data := r.encode(l.buffer, l.head.salt, entries)
	if cap(data) <= keptBuffer {
		l.buffer = data
	}
	if l.failed = l.persist(data); l.failed != nil {
		return l.failed
	}
	l.end = r.end()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.contents.apply(r)
	return nil
}

// persist writes records at head.durable, syncs them, and advances head.durable past them.
func (l *Log) persist(records []byte) error {
	if err := l.stream.write(l.head.durable, records); err != nil {
		return err
	}
	if err := l.stream.disk.Sync(); err != nil {
		return err
	}
	l.head.durable, l.head.slots = l.head.durable+position(len(records)), l.stream.slots
	return l.head.write(l.stream.disk)
}

// ReusableBytes returns the size of the free slots.
func (l *Log) ReusableBytes() uint64 {
	l.writing.Lock()
	defer l.writing.Unlock()
	return uint64(len(l.stream.free)) * slotBytes
}

// Close waits for a change that is under way, and closes the file. It may be called twice.
func (l *Log) Close() error {
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.failed == os.ErrClosed {
		return nil
	}
	l.failed = os.ErrClosed
	return l.stream.disk.Close()
}
