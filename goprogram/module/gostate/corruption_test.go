//go:build cgo

package gostate_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode"

	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/internal/dev/sweep"
)

// image is a copy of a memory that a test can corrupt. It records the pages that are read.
type image struct {
	bytes []byte
	read  []uint64
}

func (k *kinds) image() (*gostate.Program, *image) {
	c := k.canister()
	p, err := c.Program()
	k.check(err)
	m := &image{bytes: make([]byte, c.Memory.Pages*gostate.PageSize)}
	for page := range c.Memory.Pages {
		k.check(c.Memory.ReadPage(page, m.bytes[page*gostate.PageSize:][:gostate.PageSize]))
	}
	return p, m
}

func (m *image) memory() gostate.Memory {
	return gostate.Memory{Pages: uint64(len(m.bytes) / gostate.PageSize), ReadPage: func(page uint64, buf []byte) error {
		m.read = append(m.read, page)
		copy(buf, m.bytes[page*gostate.PageSize:])
		return nil
	}}
}

// TestAWrongSampleIsRefused changes the layout of one value of the sample: the time, as if its epoch had moved.
func TestAWrongSampleIsRefused(t *testing.T) {
	p, m := startKinds(t).image()
	const seconds = 1e9 + 62135596800
	sample := binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, 5), seconds)
	m.bytes = bytes.ReplaceAll(m.bytes, sample, make([]byte, len(sample)))

	if _, err := p.Open(m.memory()); !errors.Is(err, gostate.ErrUnknownLayout) || !strings.Contains(err.Error(), "known value") {
		t.Errorf("got %v, want an unknown layout", err)
	}
}

// TestCorruptMemories overwrites words of the pages that hold the state and its types. Whatever the reader makes of
// them, it must end within its limits, and return only printable text.
func TestCorruptMemories(t *testing.T) {
	k := startKinds(t)
	k.call("change", "1, 300")
	k.call("queue", `"abc"`)
	p, valid := k.image()
	corrupt := &image{bytes: bytes.Clone(valid.bytes)}
	reference, err := p.Open(valid.memory())
	k.check(err)

	options := gostate.Options{Values: 500, Steps: 1_000_000}
	pages := usedPages(k, p, valid)
	noticed := 0
	for seed := range sweep.Size[uint64](150, 20_000) {
		// Half of the states are opened before the corruption, which may also hit the sample.
		s, err := p.Open(corrupt.memory())
		k.check(err)
		r := rand.New(rand.NewPCG(seed, 1))
		for range 1 << r.IntN(10) {
			corruptWord(r, corrupt.bytes, pages)
		}
		if seed%2 == 0 {
			if s, err = p.Open(corrupt.memory()); errors.Is(err, gostate.ErrUnknownLayout) {
				copy(corrupt.bytes, valid.bytes)
				continue
			}
			k.check(err)
		}

		var text []string
		if n, err := s.Show("", options); err == nil {
			text = lines(n)
		} else if err != gostate.ErrTooLarge {
			t.Fatalf("seed %d: %v", seed, err)
		}
		changes, err := gostate.Compare(reference, s, "", options)
		k.check(err)
		if len(changes.List) > 0 {
			noticed++
		}

		text = append(text, changeLines(changes)...)
		all := strings.Join(text, "")
		if len(text) > 3*options.Values || len(all) > 8<<20 || strings.ContainsFunc(all, unicode.IsControl) {
			t.Fatalf("seed %d: %d lines of %d bytes: %.2000q", seed, len(text), len(all), all)
		}
		copy(corrupt.bytes, valid.bytes)
	}
	if noticed == 0 {
		t.Error("no corruption has reached the state")
	}
}

// usedPages returns the pages that showing the state reads, after those that Open has read.
func usedPages(k *kinds, p *gostate.Program, m *image) []uint64 {
	s, err := p.Open(m.memory())
	k.check(err)
	m.read = nil
	k.show(s, "")
	return m.read
}

// corruptWord overwrites a word that is not zero: with an extreme number, a nearby one, or another word, which is likely
// to be a valid pointer.
func corruptWord(r *rand.Rand, memory []byte, pages []uint64) {
	pick := func() []byte {
		for {
			at := pages[r.IntN(len(pages))]*gostate.PageSize + 8*r.Uint64N(gostate.PageSize/8)
			if word := memory[at : at+8]; binary.LittleEndian.Uint64(word) != 0 {
				return word
			}
		}
	}
	word := pick()
	old, other := binary.LittleEndian.Uint64(word), binary.LittleEndian.Uint64(pick())
	values := []uint64{0, 1, 1<<64 - 1, 1 << 63, 1 << 31, old + 1, old - 8, old ^ 1<<r.IntN(64), other, other}
	binary.LittleEndian.PutUint64(word, values[r.IntN(len(values))])
}
