package snapshot

import "sync"

// pageBatch is room for the pages that are read or written at a time.
type pageBatch [batchPages * PageSize]byte

// spareBatches spares each layer of a checkpoint the page faults of a new buffer.
var spareBatches = sync.Pool{New: func() any { return new(pageBatch) }}

// takeBatch returns a batch with any contents. The caller should release it.
func takeBatch() *pageBatch { return spareBatches.Get().(*pageBatch) }

// release hands the batch to the next caller of takeBatch.
func (b *pageBatch) release() { spareBatches.Put(b) }
