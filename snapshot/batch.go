package snapshot

import "sync"

// pageBatch is a buffer for one batch of pages.
type pageBatch [batchPages * PageSize]byte

// spareBatches pools buffers, to avoid the page faults of a new buffer for each layer.
var spareBatches = sync.Pool{New: func() any { return new(pageBatch) }}

// takeBatch returns a pooled batch with undefined contents. The caller should release it.
func takeBatch() *pageBatch { return spareBatches.Get().(*pageBatch) }

// release returns the batch to the pool.
func (b *pageBatch) release() { spareBatches.Put(b) }
