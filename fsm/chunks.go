package fsm

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// A module that is too large for one message is uploaded in chunks (upload_chunk). The canister stores them for
// install_chunked_code to concatenate. The chunks are kept in a separate memory, each in a slot of chunkBytes, in the
// order of their upload.

const (
	// chunkBytes is the maximum size of a chunk, and maxChunks the maximum number of chunks per canister, as on the
	// Internet Computer.
	chunkBytes = 1 << 20
	maxChunks  = 100

	pagesPerChunk = chunkBytes / memstore.PageSize
)

// chunk describes one uploaded piece of a module by its hash and length.
type chunk struct {
	_ struct{} `cbor:",toarray"`

	Hash  canister.ModuleHash
	Bytes uint64
}

// chunkStore holds a canister's uploaded chunks. It is immutable once the state is published.
type chunkStore struct {
	list  []chunk
	pages memstore.Version
}

func (s *chunkStore) find(hash []byte) int {
	return slices.IndexFunc(s.list, func(c chunk) bool { return string(c.Hash[:]) == string(hash) })
}

// bytes returns the total size of the chunks.
func (s *chunkStore) bytes() (sum uint64) {
	for _, c := range s.list {
		sum += c.Bytes
	}
	return sum
}

// hash returns the hash of the chunk list and its pages.
func (s *chunkStore) hash(pages pagetrie.Hasher) pagetrie.Hash {
	return hashList("lockstep/chunks/1", []pagetrie.Hash{hashValue("lockstep/chunk-list/1", s.list), s.pages.Pages.Root(pages)})
}

// with returns the store with one more chunk.
func (s *chunkStore) with(pages *memstore.Store, data []byte) (chunkStore, error) {
	part, err := storePages(pages, data)
	if err != nil {
		return chunkStore{}, err
	}
	slot := len(s.list)
	all := s.pages.Pages.Edit()
	for page, handle := range part.Pages.All() {
		all.Insert(uint64(slot*pagesPerChunk)+page, handle)
	}
	return chunkStore{
		list:  append(slices.Clip(s.list), chunk{Hash: sha256.Sum256(data), Bytes: uint64(len(data))}),
		pages: memstore.Version{Size: memstore.PageCount((slot + 1) * pagesPerChunk), Pages: all.Map()},
	}, nil
}

// read returns the bytes of a chunk, or an error if they are corrupt.
func (s *chunkStore) read(pages *memstore.Store, i int) (data []byte, err error) {
	defer pagetrie.CatchUnreadable(&err)
	data = make([]byte, chunkBytes)
	first := uint64(i * pagesPerChunk)
	for page := range uint64(pagesPerChunk) {
		if handle, ok := s.pages.Pages.Get(first + page); ok {
			copy(data[page*memstore.PageSize:], verifiedPage(pages, handle))
		}
	}
	data = data[:s.list[i].Bytes]
	if sum := canister.ModuleHash(sha256.Sum256(data)); sum != s.list[i].Hash {
		return nil, fmt.Errorf("the chunk with hash %s has hash %s: it is damaged", s.list[i].Hash, sum)
	}
	return data, nil
}

// check validates a chunk list read from a checkpoint.
func (s *chunkStore) check() error {
	for i, c := range s.list {
		if c.Bytes > chunkBytes || s.find(c.Hash[:]) != i {
			return fmt.Errorf("its chunk %d does not fit the others", i+1)
		}
	}
	if len(s.list) > maxChunks || uint64(s.pages.Size) != uint64(len(s.list)*pagesPerChunk) {
		return fmt.Errorf("it has %d chunks in %d pages", len(s.list), s.pages.Size)
	}
	return nil
}
