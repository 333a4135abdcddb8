//go:build reversed

package sorted

import (
	"slices"
	"sort"
)

const direction = -1

func (b *book) insertByKey(next bid) {
	at := sort.Search(len(b.byKey), func(i int) bool { return b.byKey[i].price <= next.price })
	b.byKey = slices.Insert(b.byKey, at, next)
}
