package trace

// The limits of a Tail. It keeps minItems of any size.
const (
	minItems, maxItems = 200, 20_000
	maxBytes           = 16 << 20
)

// Tail holds the newest items of a sequence, within limits on their number and size. The zero value is empty.
type Tail[T any] struct {
	// Items are those that are kept, oldest first. Dropped counts the earlier ones.
	Items   []T
	Dropped int

	sizes []int
	bytes int
}

// Add appends an item that holds size bytes.
func (t *Tail[T]) Add(item T, size int) {
	t.Items = append(t.Items, item)
	t.sizes = append(t.sizes, size)
	t.bytes += size

	for len(t.Items) > maxItems || (t.bytes > maxBytes && len(t.Items) > minItems) {
		clear(t.Items[:1]) // else the array would keep it alive
		t.bytes -= t.sizes[0]
		t.Items, t.sizes = t.Items[1:], t.sizes[1:]
		t.Dropped++
	}
}

// Grow counts more bytes, which a recent item has gained, as those of the newest. t must not be empty.
func (t *Tail[T]) Grow(size int) {
	t.sizes[len(t.sizes)-1] += size
	t.bytes += size
}
