package pagetrie_test

import (
	"crypto/sha256"
	"fmt"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// contents maps handles to the data that they stand for.
type contents map[pagetrie.Value]string

func (c contents) HashValue(v pagetrie.Value) pagetrie.Hash { return sha256.Sum256([]byte(c[v])) }

// An edit leaves the old version intact, and the Merkle root depends only on the entries.
func Example() {
	pages := contents{1: "red", 2: "green", 3: "blue"}
	before := pagetrie.Map{}.Insert(10, 1).Insert(20, 2)
	after := before.Insert(20, 3)

	for change := range pagetrie.Diff(before, after) {
		was, _ := before.Get(change.Key)
		is, _ := after.Get(change.Key)
		fmt.Printf("page %d: %s -> %s\n", change.Key, pages[was], pages[is])
	}
	fmt.Println("same root after the edit:", after.Root(pages) == before.Root(pages))
	fmt.Println("same root after undoing it:", after.Insert(20, 2).Root(pages) == before.Root(pages))
	// Output:
	// page 20: green -> blue
	// same root after the edit: false
	// same root after undoing it: true
}
