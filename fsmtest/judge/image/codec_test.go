package image

import (
	"bytes"
	"testing"
)

func TestSumIsTheSameInEveryProcess(t *testing.T) {
	if got := ownRule().Reply(map[string][]int{"a long key": {1, 2}}).Sum; got != 0x208792666473d155 {
		t.Errorf("got %#x", got)
	}
}

func TestEncodingKeepsSubtreesShared(t *testing.T) {
	m := NewLeaf(Quoted, "a", false)
	for range 60 {
		m = join(Record, []Part{{".left", m}, {".right", m}})
	}
	got, err := Decode(Encode(m))
	if err != nil || got.Sum != m.Sum || got.Parts[0].Image != got.Parts[1].Image {
		t.Fatalf("got %v, %v", got, err)
	}
}

func TestDecodeRejectsDeepImages(t *testing.T) {
	// Each further node is a list with the one before it.
	data := Encode(join(List, []Part{{Image: nilImage}}))
	next := data[len(Encode(nilImage)):]
	if _, err := Decode(append(data, bytes.Repeat(next, maxDepth)...)); err != errTooDeep {
		t.Errorf("got %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	m, _ := ownRule().Read(newScheduler(1, true, "a", "b"))
	data := Encode(m)
	for i := range data {
		f.Add(data[:i])
		f.Add(append(append(bytes.Clone(data[:i]), 0x7f), data[i+1:]...))
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		got, err := Decode(data)
		if err != nil {
			return
		}
		for _, d := range Distinct(m, got) {
			d.Sides()
		}
	})
}
