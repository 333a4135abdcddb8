package fsm

import (
	"bytes"
	"cmp"
	"container/heap"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// RequestStatus is what the state remembers of a request. It is immutable once it is in the table.
type RequestStatus struct {
	_ struct{} `cbor:",toarray"`

	Request Request
	Sender  []byte
	// FromPage reports that a web page sent the request, Management that the management canister received it.
	FromPage, Management bool
	// Result has StatusPending until the request is answered. If Dropped, its reply and text are gone.
	Result  Result
	Dropped bool
	// Until is the round time after which the request may be forgotten; 0 while it is pending.
	Until int64
}

// longBytes returns the size that counts against MaxRequestResultBytes.
func (r *RequestStatus) longBytes() int {
	if n := len(r.Result.Reply) + len(r.Result.Text); n > shortResultBytes {
		return n
	}
	return 0
}

// requestTable is the part of the state that remembers requests. It is a persistent trie of fixed depth over the first
// bits of the IDs, which are hashes: a change copies one path.
type requestTable struct {
	top              *requestNode
	count, longBytes int
	// total counts all requests that were ever stored.
	total uint64
	// sum is the sum of the records' hashes modulo 2^256, so a change costs one hash at any size.
	sum [4]uint64
}

const requestDepth = 4 // half bytes

type requestNode struct {
	children *[16]*requestNode
	records  []*RequestStatus // at the last level, ascending by ID
}

func (id *RequestID) digit(level int) byte { return id[level/2] >> (4 - level%2*4) & 15 }

func (n *requestNode) search(id RequestID) (int, bool) {
	return slices.BinarySearchFunc(n.records, id, func(r *RequestStatus, id RequestID) int {
		return bytes.Compare(r.Request.ID[:], id[:])
	})
}

// with returns a copy of n, which may be nil, in which r is the record of id. A nil r removes the record.
func (n *requestNode) with(level int, id RequestID, r *RequestStatus) *requestNode {
	if n == nil {
		n = new(requestNode)
	}
	if level < requestDepth {
		var children [16]*requestNode
		if n.children != nil {
			children = *n.children
		}
		child := &children[id.digit(level)]
		if *child = (*child).with(level+1, id, r); children == [16]*requestNode{} {
			return nil
		}
		return &requestNode{children: &children}
	}
	i, found := n.search(id)
	before, after := slices.Clip(n.records[:i]), n.records[i:]
	if found {
		after = after[1:]
	}
	if r != nil {
		before = append(before, r)
	}
	if len(before)+len(after) == 0 {
		return nil
	}
	return &requestNode{records: append(before, after...)}
}

// appendTo appends the records below n, ascending by ID.
func (n *requestNode) appendTo(out []*RequestStatus) []*RequestStatus {
	if n == nil {
		return out
	}
	if n.children != nil {
		for _, child := range n.children {
			out = child.appendTo(out)
		}
	}
	return append(out, n.records...)
}

func (t *requestTable) get(id RequestID) *RequestStatus {
	n := t.top
	for level := 0; level < requestDepth && n != nil; level++ {
		n = n.children[id.digit(level)]
	}
	if n != nil {
		if i, found := n.search(id); found {
			return n.records[i]
		}
	}
	return nil
}

// put inserts or replaces a record.
func (t *requestTable) put(r *RequestStatus) {
	if old := t.get(r.Request.ID); old != nil {
		t.account(old, -1, bits.Sub64)
	}
	t.account(r, 1, bits.Add64)
	t.top = t.top.with(0, r.Request.ID, r)
}

// remove takes a record out; it must be there.
func (t *requestTable) remove(id RequestID) {
	t.account(t.get(id), -1, bits.Sub64)
	t.top = t.top.with(0, id, nil)
}

// account adds a record to the totals, or subtracts it.
func (t *requestTable) account(r *RequestStatus, sign int, operation func(x, y, carry uint64) (uint64, uint64)) {
	t.count += sign
	t.longBytes += sign * r.longBytes()
	hash, carry := hashValue("lockstep/request/1", r), uint64(0)
	for i := range t.sum {
		t.sum[i], carry = operation(t.sum[i], binary.LittleEndian.Uint64(hash[8*i:]), carry)
	}
}

func (t *requestTable) hash() pagetrie.Hash {
	if t.total == 0 {
		return pagetrie.Hash{}
	}
	text := binary.BigEndian.AppendUint64(make([]byte, 0, 40), t.total)
	for _, word := range t.sum {
		text = binary.LittleEndian.AppendUint64(text, word)
	}
	return hashParts("lockstep/requests/1", text)
}

type storedRequests struct {
	_ struct{} `cbor:",toarray"`

	Total   uint64
	Records []*RequestStatus // ascending by ID
}

func (t *requestTable) stored() any {
	return &storedRequests{Total: t.total, Records: t.top.appendTo(make([]*RequestStatus, 0, t.count))}
}

func (t *requestTable) load(encoded []byte) error {
	var s storedRequests
	if err := decMode.Unmarshal(encoded, &s); err != nil {
		return err
	}
	for _, r := range s.Records {
		if r == nil || r.Result.Status == StatusPending && r.longBytes() > 0 {
			return errors.New("invalid record")
		}
		t.put(r)
	}
	if t.total = s.Total; t.count != len(s.Records) || uint64(t.count) > t.total {
		return fmt.Errorf("%d records with %d IDs, of %d in all", len(s.Records), t.count, t.total)
	}
	return nil
}

func (t *requestTable) summary() string {
	return fmt.Sprintf("%d remembered of %d in all", t.count, t.total)
}

// requestIndex orders the records of the newest state. It is derived from the table, and belongs to raft's FSM
// goroutine.
type requestIndex struct {
	// answered has all records that are not pending, long those that count against MaxRequestResultBytes.
	answered, long expiryHeap
	pending        map[Ref]RequestID
}

func newRequestIndex(t *requestTable) *requestIndex {
	index := &requestIndex{pending: map[Ref]RequestID{}}
	for _, r := range t.top.appendTo(nil) {
		index.add(r)
	}
	return index
}

func (x *requestIndex) add(r *RequestStatus) {
	if r.Result.Status == StatusPending {
		x.pending[r.Result.Ref] = r.Request.ID
		return
	}
	heap.Push(&x.answered, requestExpiry{r.Until, r.Request.ID})
	if r.longBytes() > 0 {
		heap.Push(&x.long, requestExpiry{r.Until, r.Request.ID})
	}
}

type requestExpiry struct {
	until int64
	id    RequestID
}

// expiryHeap implements heap.Interface. Its order is total, so a restored replica pops the same elements.
type expiryHeap []requestExpiry

func (h expiryHeap) Len() int      { return len(h) }
func (h expiryHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h expiryHeap) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].until, h[j].until), bytes.Compare(h[i].id[:], h[j].id[:])) < 0
}
func (h *expiryHeap) Push(e any)         { *h = append(*h, e.(requestExpiry)) }
func (h *expiryHeap) pop() requestExpiry { return heap.Pop(h).(requestExpiry) }
func (h *expiryHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
