package upgrade

import (
	"reflect"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
)

// storedRetention is a section as modules have it.
const storedRetention = `{"version":1,"saved":["address","caches","index","label","rows","text"],` +
	`"tagged":["T.log","cache.hits"],"unsavable":["T.address"],"hooked":["index"]}`

func TestStoredRetentionParses(t *testing.T) {
	found, _ := analyzeSamples(t, sample{"m", `package app
		func New() *T { return nil }
		type T struct {
			address uintptr
			caches  map[string]*cache
			index   index
			label   label
			log     []unreached "lockstep:\"-\""
		}
		type unreached struct{ other int }
		type cache struct{ hits int "lockstep:\"-\"" }
		type index struct{ rows []int }
		func (*index) MarshalBinary() ([]byte, error) { return nil, nil }
		func (*index) UnmarshalBinary([]byte) error { return nil }
		type label struct{ text string }
		func (*label) MarshalText() ([]byte, error) { return nil, nil }
		func (*label) UnmarshalText([]byte) error { return nil }`})

	if got := found.Retention.Encode(); got != storedRetention {
		t.Errorf("got %s, want %s", got, storedRetention)
	}
	if got := metadata.ParseRetention([]byte(storedRetention)); !reflect.DeepEqual(got, found.Retention) {
		t.Errorf("the stored section is parsed as %+v", got)
	}
}
