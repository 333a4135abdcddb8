// Package vouchers is a program whose updates all wait for a key that only its unit test has. The argument of New
// selects a bug.
package vouchers

import (
	"crypto/rand"
	"errors"
	"hash/crc32"
	"maps"
	"runtime"
	"slices"
	"strings"
)

type Book struct {
	bug string
	// states has "open", "frozen" or "spent" for each voucher.
	states map[string]string
	open   int
}

func New(bug string) *Book { return &Book{bug: bug, states: map[string]string{}} }

var errRefused = errors.New("refused")

func (b *Book) Issue(key string) (string, error) {
	if crc32.ChecksumIEEE([]byte(key)) != 0x414fa339 {
		return "", errRefused
	}
	id := rand.Text()
	b.states[id] = "open"
	b.open++
	return id, nil
}

func (b *Book) Freeze(id string) error {
	if b.states[id] != "open" {
		return errRefused
	}
	b.states[id] = "frozen"
	b.open--
	return nil
}

func (b *Book) Spend(id string) error {
	if b.states[id] == "frozen" && b.bug == "panic" {
		panic("frozen")
	}
	overlooked := b.bug == "spend" || b.bug == "native" && runtime.GOARCH != "wasm"
	if b.states[id] != "open" && (b.states[id] != "frozen" || !overlooked) {
		return errRefused
	}
	b.states[id] = "spent"
	b.open--
	return nil
}

// Audit has no test, and never succeeds.
func (b *Book) Audit() error { return errRefused }

func (b *Book) InvariantCount() bool {
	return strings.Count(strings.Join(slices.Collect(maps.Values(b.states)), " "), "open") == b.open
}

func (b *Book) Snapshot() ([]byte, error) {
	var words []string
	for _, id := range slices.Sorted(maps.Keys(b.states)) {
		words = append(words, id, b.states[id])
	}
	return []byte(strings.Join(words, " ")), nil
}

func (b *Book) Restore(snapshot []byte) error {
	*b = *New(b.bug)
	for pair := range slices.Chunk(strings.Fields(string(snapshot)), 2) {
		if pair[1] == "open" || pair[1] == "frozen" && b.bug == "restore" {
			pair[1] = "open"
			b.open++
		}
		b.states[pair[0]] = pair[1]
	}
	return nil
}
