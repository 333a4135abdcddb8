package state

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"database/sql"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"io/fs"
	"math/big"
	"net"
	"net/textproto"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// linking returns the configuration of a module that has the types of values.
func linking(values ...any) Config {
	config := own
	config.TypesByString = func(name string) (types []reflect.Type) {
		for _, v := range values {
			t := reflect.TypeOf(v)
			if t.Kind() != reflect.Pointer {
				t = reflect.PointerTo(t)
			}
			if t.String() == name {
				types = append(types, t)
			}
		}
		return types
	}
	return config
}

func TestStandardDataInInterface(t *testing.T) {
	address, _ := url.Parse("https://user:word@example.com/a?b=c")
	for _, v := range []any{json.Number("1.0"), json.RawMessage("{}"), time.March, fs.ModeDir, net.IPv4(192, 0, 2, 1),
		&net.IPNet{IP: net.IPv6loopback}, textproto.MIMEHeader{"A": {"b"}}, address, address.Query(),
		sql.NullTime{Time: time.Unix(1, 0).UTC(), Valid: true}, &rsa.PublicKey{N: big.NewInt(35), E: 5}} {
		var old, next onlyA[any]
		err := upgrade(t, linking(v), &old, func() { old.a = v })(&next)
		if err != nil || !reflect.DeepEqual(next.a, v) {
			t.Errorf("got %#v and the error %v, want %#v", next.a, err, v)
		}
	}
}

// A copy of these would not equal the standard library's variable, or would refer to such a copy.
func TestOtherStandardTypesInInterface(t *testing.T) {
	for _, v := range []any{base64.URLEncoding, binary.BigEndian, &ecdsa.PublicKey{Curve: elliptic.P256()}} {
		var old, next onlyA[any]
		expectError(t, upgrade(t, linking(v), &old, func() { old.a = v })(&next), "does not declare")
	}
}

// A sync.Map often has a lock or a counter for each key, whose type no field has.
func TestStandardTypesInSyncMap(t *testing.T) {
	counter := new(atomic.Int64)
	counter.Store(7)
	values := []any{new(sync.Mutex), new(sync.RWMutex), new(sync.WaitGroup), new(sync.Once), counter, big.NewInt(9)}

	var old, next onlyA[sync.Map]
	load := upgrade(t, linking(values...), &old, func() {
		for i, v := range values {
			old.a.Store([16]byte{byte(i)}, v)
		}
		old.a.Store("semaphore", make(chan struct{}, 3))
	})
	if err := load(&next); err != nil {
		t.Fatal(err)
	}

	for i, want := range values {
		if got, _ := next.a.Load([16]byte{byte(i)}); !reflect.DeepEqual(got, want) {
			t.Errorf("got %#v, want %#v", got, want)
		}
	}
	if got, _ := next.a.Load("semaphore"); cap(got.(chan struct{})) != 3 {
		t.Error("the channel has another capacity")
	}
}

func TestHeldLockInSyncMap(t *testing.T) {
	var old, next onlyA[sync.Map]
	load := upgrade(t, own, &old, func() {
		lock := new(sync.Mutex)
		lock.Lock()
		old.a.Store(1, lock)
	})
	expectError(t, load(&next), "is in use between messages")
}

func TestTypeInAnInterfaceMoves(t *testing.T) {
	type itemV1 item
	saving := own
	saving.Packages = []string{own.Packages[0], "example.com/app"} // so item is saved with its path
	data := saveAfter(t, saving, only[any]([]*item{{1, "a"}}), func() {})

	const gone = "example.com/gone"
	oldPath := gone + strings.Repeat("x", len(own.Packages[0])-len(gone))
	data = []byte(strings.ReplaceAll(string(data), own.Packages[0], oldPath))

	pair := func(old string, pointer, method any) Config {
		c := nesting(method)
		c.Types = append(slices.Clip(c.Types), pointer)
		c.Migrations[0].OldTypes = map[string]any{old: pointer}
		return c
	}
	inPlace := func(*onlyA[any], *struct{}) error { return nil }
	convert := func(s *onlyA[any], old *oldA[any]) error {
		s.a = []*item{(*item)(old.a.([]*itemV1)[0])}
		return nil
	}
	aliased := own
	aliased.Aliases = map[string]string{oldPath + ".item": ".item"}

	for _, c := range []struct {
		name, err string
		config    Config
	}{
		{name: "alias", config: aliased},
		{name: "pair", config: pair("item", (*itemV1)(nil), convert)},
		{name: "pair with a path", config: pair(oldPath+".item", (*itemV1)(nil), convert)},
		{name: "pair that keeps the name", config: pair("item", (*item)(nil), inPlace)},
		{name: "old type outside the migration", config: pair("item", (*itemV1)(nil), inPlace), err: "does not declare"},
		{name: "neither", config: own, err: "does not declare"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := only[any](nil)
			expectError(t, loadInto(c.config, data, s), c.err)
			if c.err == "" && !reflect.DeepEqual(s.a, []*item{{1, "a"}}) {
				t.Errorf("got %#v", s.a)
			}
		})
	}
}
