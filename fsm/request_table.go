package fsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// RequestStatus is what the state remembers of a request.
type RequestStatus struct {
	_ struct{} `cbor:",toarray"`

	Request Request
	Sender  []byte
	// FromPage reports that a web page sent the request, Management that the management canister received it.
	FromPage, Management bool
	// Result has StatusPending until the request is answered. If Dropped, its reply and text are gone.
	Result  Result
	Dropped bool
	// Until is the time after which the request may be forgotten; 0 while it is pending. It is a round time before
	// Rules5. From then on it counts on a clock of the table, which skips idle times and jumps.
	Until int64
}

// longBytes returns how many bytes the request's result counts against MaxRequestResultBytes: the length of its reply
// and text, or 0 if that is at most shortResultBytes.
func (r *RequestStatus) longBytes() int {
	if n := len(r.Result.Reply) + len(r.Result.Text); n > shortResultBytes {
		return n
	}
	return 0
}

// requestRecord is an immutable entry of the request table. It stores the RequestStatus in encoded form, since few
// entries are ever read again, and every checkpoint writes all of them.
type requestRecord struct {
	id        RequestID
	expiry    int64
	until     int64
	longBytes int
	encoded   []byte
}

func newRequestRecord(s *RequestStatus, encoded []byte) *requestRecord {
	return &requestRecord{id: s.Request.ID, expiry: s.Request.Expiry, until: s.Until, longBytes: s.longBytes(),
		encoded: encoded}
}

// requestDecoding is decMode, except that it accepts invalid UTF-8 in strings. The encoder does not check strings, so a
// result's text could otherwise make a record unreadable.
var requestDecoding = func() cbor.DecMode {
	options := decMode.DecOptions()
	options.UTF8 = cbor.UTF8DecodeInvalid
	mode, err := options.DecMode()
	if err != nil {
		panic(err)
	}
	return mode
}()

// requestTable is the part of the state that remembers requests and their results. It is a persistent trie of fixed
// depth, keyed by the leading bits of the request IDs. IDs are hashes, so the trie fills evenly. A change copies one
// path.
type requestTable struct {
	top              *requestNode
	count, longBytes int
	// total counts all requests that were ever stored.
	total uint64
	// sum is the sum of the records' hashes modulo 2^256. Keeping it up to date costs one hash for each record added or
	// removed, whatever the table's size.
	sum [4]uint64
}

const requestDepth = 4 // levels of the trie; each uses 4 bits of the ID

type requestNode struct {
	children *[16]*requestNode
	records  []*requestRecord // set only in leaves; sorted by ID
}

func (id *RequestID) digit(level int) byte { return id[level/2] >> (4 - level%2*4) & 15 }

func (n *requestNode) search(id RequestID) (int, bool) {
	return slices.BinarySearchFunc(n.records, id, func(r *requestRecord, id RequestID) int {
		return bytes.Compare(r.id[:], id[:])
	})
}

// with returns a copy of n, which may be nil, in which r is the record of id. A nil r removes the record.
func (n *requestNode) with(level int, id RequestID, r *requestRecord) *requestNode {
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
func (n *requestNode) appendTo(out []*requestRecord) []*requestRecord {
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

func (t *requestTable) record(id RequestID) *requestRecord {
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

// get returns a copy of a request's status, or nil.
func (t *requestTable) get(id RequestID) *RequestStatus {
	r := t.record(id)
	if r == nil {
		return nil
	}
	s := new(RequestStatus)
	if err := requestDecoding.Unmarshal(r.encoded, s); err != nil {
		panic(fmt.Sprintf("fsm: decode request %x: %v", id, err))
	}
	return s
}

// put inserts or replaces a request's status.
func (t *requestTable) put(s *RequestStatus) {
	encoded, err := encMode.Marshal(s)
	if err != nil {
		panic(fmt.Sprintf("fsm: encode request %x: %v", s.Request.ID, err))
	}
	t.insert(newRequestRecord(s, encoded))
}

func (t *requestTable) insert(r *requestRecord) {
	if old := t.record(r.id); old != nil {
		t.account(old, -1, bits.Sub64)
	}
	t.account(r, 1, bits.Add64)
	t.top = t.top.with(0, r.id, r)
}

// remove takes a record out; it must be there.
func (t *requestTable) remove(id RequestID) {
	t.account(t.record(id), -1, bits.Sub64)
	t.top = t.top.with(0, id, nil)
}

// account updates the table's totals (count, longBytes and sum) when the record r is added or removed. To add it, pass
// 1 as sign and bits.Add64 as operation. To remove it, pass -1 and bits.Sub64.
func (t *requestTable) account(r *requestRecord, sign int, operation func(x, y, carry uint64) (uint64, uint64)) {
	t.count += sign
	t.longBytes += sign * r.longBytes
	hash, carry := hashParts("lockstep/request/1", r.encoded), uint64(0)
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
	Records [][]byte // each an encoded RequestStatus, ascending by ID
}

func (t *requestTable) stored() any {
	s := &storedRequests{Total: t.total, Records: make([][]byte, t.count)}
	for i, r := range t.top.appendTo(make([]*requestRecord, 0, t.count)) {
		s.Records[i] = r.encoded
	}
	return s
}

func (t *requestTable) load(encoded []byte) error {
	var s storedRequests
	if err := decMode.Unmarshal(encoded, &s); err != nil {
		return err
	}
	for _, encoded := range s.Records {
		var r RequestStatus
		if err := requestDecoding.Unmarshal(encoded, &r); err != nil {
			return err
		}
		if pending := r.Result.Status == StatusPending; pending != (r.Until == 0) || pending && r.longBytes() > 0 {
			return fmt.Errorf("request %x is both pending and answered", r.Request.ID)
		}
		t.insert(newRequestRecord(&r, encoded))
	}
	if t.total = s.Total; t.count != len(s.Records) || uint64(t.count) > t.total {
		return fmt.Errorf("%d records with %d IDs, of %d in all", len(s.Records), t.count, t.total)
	}
	return nil
}

func (t *requestTable) summary() string {
	return fmt.Sprintf("%d remembered of %d in all", t.count, t.total)
}
