package snapshot

import (
	"io"

	"github.com/hashicorp/raft"
)

// ReaderBehind unwraps the reader that raft passes to a transport, and returns the Reader from Store.Open.
func ReaderBehind(r io.Reader) (*Reader, error) {
	for {
		switch v := r.(type) {
		case *Reader:
			return v, nil
		case raft.ReadCloserWrapper:
			r = v.WrappedReadCloser()
		default:
			return nil, ErrForeignReader
		}
	}
}

// MaxHave returns the size limit for a peer's encoded Have: enough for twice the checkpoint's pages.
func (r *Reader) MaxHave() int64 {
	n := uint64(64 << 10)
	for _, m := range r.checkpoint.Memories {
		n += 2 * (m.Len()*(tagBytes+2) + 2 + MaxNameBytes)
	}
	return int64(n)
}
