package image

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"go.etcd.io/bbolt"
)

type boltMachine struct {
	db      *bbolt.DB
	options *bbolt.Options
}

// openBolt returns a machine with a key in each of the buckets.
func openBolt(t *testing.T, key string, buckets ...string) *boltMachine {
	m := &boltMachine{options: &bbolt.Options{NoSync: true, NoGrowSync: true}}
	var err error
	if m.db, err = bbolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, m.options); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.db.Close() })

	err = m.db.Update(func(tx *bbolt.Tx) error {
		for _, name := range buckets {
			b, err := tx.CreateBucket([]byte(name))
			if err != nil {
				return err
			}
			if err := b.Put([]byte(key), nil); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestBolt(t *testing.T) {
	a, b := openBolt(t, "k", "jobs", "users"), openBolt(t, "k\x00", "jobs", "users")
	found := distinct(t, ownRule(), a, b)
	if kindsOf(found) != `x.db["jobs"][*] x.db["users"][*]` || !found[0].Stored || found[0].Field != "" {
		t.Errorf("found %+v", found)
	}
	if _, s := ownRule().Read(a); !slices.Equal(s.Read, []string{"bbolt"}) || s.Store || len(s.Skipped) > 0 {
		t.Errorf("got %+v", s)
	}

	b.db.Close()
	if found = distinct(t, ownRule(), a, b); len(found) != 1 || found[0].After.Text != closedImage.Text {
		t.Errorf("with a closed database: found %+v", found)
	}
}

// fakeStore has the methods of the databases of Badger and pebble, and of their transactions, iterators and items.
type fakeStore struct {
	keys     []string
	at       int
	closed   bool
	failure  error
	iterates bool
}

func (s *fakeStore) IsClosed() bool                      { return s.closed }
func (s *fakeStore) View(f func(*fakeStore) error) error { return f(s) }
func (s *fakeStore) NewIterator(struct{}) badgerIterator { s.iterates = true; return badgerIterator{s} }
func (s *fakeStore) Rewind()                             { s.at = 0 }
func (s *fakeStore) Valid() bool                         { return s.at < len(s.keys) }
func (s *fakeStore) Item() *fakeStore                    { return s }
func (s *fakeStore) Key() []byte                         { return []byte(s.keys[s.at]) }
func (s *fakeStore) Value() []byte                       { return []byte("v") }
func (s *fakeStore) ValueCopy([]byte) ([]byte, error)    { return s.Value(), s.failure }
func (s *fakeStore) UserMeta() byte                      { return 0 }
func (s *fakeStore) ExpiresAt() uint64                   { return 0 }
func (s *fakeStore) First() bool                         { s.Rewind(); return s.Valid() }
func (s *fakeStore) Next() bool                          { s.at++; return s.Valid() }
func (s *fakeStore) Error() error                        { return s.failure }
func (s *fakeStore) Close() error                        { s.iterates = false; return nil }

func (s *fakeStore) NewIter(*struct{}) (*fakeStore, error) {
	if s.closed {
		panic(errors.New("pebble: closed"))
	}
	s.iterates = true
	return s, nil
}

type badgerIterator struct{ *fakeStore }

func (it badgerIterator) Next()  { it.at++ }
func (it badgerIterator) Close() { it.iterates = false }

func TestBadgerAndPebble(t *testing.T) {
	for kind, read := range map[string]func(*walker, reflect.Value) *Image{"Badger": badgerImage, "pebble": pebbleImage} {
		for want, store := range map[string]*fakeStore{
			`{"a": "v", "b": "v"}`: {keys: []string{"a", "b"}},
			"a closed database":    {closed: true},
			"unread: corrupt":      {keys: []string{"a"}, failure: errors.New("corrupt")},
		} {
			var s Survey
			got := ownRule().compiled().read(&s, func(w *walker) *Image {
				return recovering(read)(w, reflect.ValueOf(store).Elem())
			})
			failed := store.failure != nil
			if got.String() != want || store.iterates || slices.Contains(s.Read, kind) == failed || got.Unread != failed {
				t.Errorf("%s: got %v and %+v, want %s", kind, got, s, want)
			}
		}
	}
}

// remoteDriver stands for a database on another host.
type remoteDriver struct{ t *testing.T }

func (d remoteDriver) Driver() driver.Driver { return d }

func (d remoteDriver) Connect(context.Context) (driver.Conn, error) { return d.Open("") }

func (d remoteDriver) Open(string) (driver.Conn, error) {
	d.t.Error("the walk has connected")
	return nil, errors.ErrUnsupported
}

func TestOtherDriversAreNotQueried(t *testing.T) {
	db := sql.OpenDB(remoteDriver{t})
	defer db.Close()
	if _, s := ownRule().Read(db); !s.Store || s.SQL || !slices.Equal(s.Skipped, []string{"sql.DB"}) {
		t.Errorf("got %+v", s)
	}
}
