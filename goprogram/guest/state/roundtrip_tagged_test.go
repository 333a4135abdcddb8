//lint:file-ignore U1000 Save and Load use the fields by reflection.

package state

import (
	"bytes"
	"testing"
	"testing/synctest"
)

// recentKeys has an unmarshaler that needs its tagged field.
type recentKeys struct {
	keys     []byte
	capacity int `lockstep:"-"`
}

func (r *recentKeys) MarshalBinary() ([]byte, error) { return r.keys, nil }

func (r *recentKeys) UnmarshalBinary(data []byte) error {
	r.keys = data[max(len(data)-r.capacity, 0):]
	return nil
}

func TestHookThatNeedsATaggedSetting(t *testing.T) {
	s := only(recentKeys{capacity: 2})
	data := saveAfter(t, own, s, func() { s.a.keys = []byte("ab") })

	next := only(recentKeys{capacity: 2})
	if expectError(t, loadInto(own, data, next), ""); string(next.a.keys) != "ab" {
		t.Errorf("got %+v", next.a)
	}
	expectError(t, loadInto(own, data, only(recentKeys{})), "recentKeys.keys")
}

// newestKeys always keeps one key, so its field is never empty.
type newestKeys struct {
	keys     []byte
	capacity int `lockstep:"-"`
}

func (n *newestKeys) MarshalBinary() ([]byte, error) { return n.keys, nil }

func (n *newestKeys) UnmarshalBinary(data []byte) error {
	n.keys = data[max(len(data)-max(n.capacity, 1), 0):]
	return nil
}

func TestHookThatEvictsWithoutItsTaggedSetting(t *testing.T) {
	for keys, want := range map[string]string{"a": "", "abcd": "has shrunk from 4 to 1 bytes"} {
		s := only[[]*newestKeys](nil)
		data := saveAfter(t, own, s, func() { s.a = []*newestKeys{{keys: []byte(keys), capacity: 9}, {capacity: 9}} })
		expectError(t, loadInto(own, data, only[[]*newestKeys](nil)), want)
	}
}

// paddedKeys has a shorter saved form without its tagged field, but the same data.
type paddedKeys struct {
	keys    []byte
	padding int `lockstep:"-"`
}

func (p *paddedKeys) MarshalBinary() ([]byte, error) {
	return append(bytes.Repeat([]byte(" "), p.padding), p.keys...), nil
}

func (p *paddedKeys) UnmarshalBinary(data []byte) error { p.keys = bytes.TrimSpace(data); return nil }

func TestHookThatShrinksForAnotherReason(t *testing.T) {
	s := only[*paddedKeys](nil)
	data := saveAfter(t, own, s, func() { s.a = &paddedKeys{keys: []byte("a"), padding: 7} })
	expectError(t, loadInto(own, data, only[*paddedKeys](nil)), "")
}

// announcer has a text hook that sends on a tagged channel.
type announcer struct {
	name   string
	loaded chan bool `lockstep:"-"`
}

func (a *announcer) MarshalText() ([]byte, error) { return []byte(a.name), nil }

func (a *announcer) UnmarshalText(data []byte) error {
	a.name = string(data)
	a.loaded <- true
	return nil
}

// No later version could correct a Save that blocks. synctest turns that into a failure.
func TestHookThatSendsOnATaggedChannel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := only(announcer{loaded: make(chan bool, 1)})
		data := saveAfter(t, own, s, func() { s.a.name = "a" })

		next := only(announcer{loaded: make(chan bool, 1)})
		if expectError(t, loadInto(own, data, next), ""); next.a.name != "a" {
			t.Errorf("got %+v", next.a)
		}
	})
}
