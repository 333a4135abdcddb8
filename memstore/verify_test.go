//go:build cgo

package memstore

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// numberedFile is a checkpoint file in a Store, whose page i is testPage(i+1).
type numberedFile struct {
	store *Store
	file  *os.File
	first pagetrie.Value

	lookups    int       // calls of PageArea.Hash
	unreadable PageCount // the hash of this page cannot be read, unless it is 0
}

const numberedPages = 40

func newNumberedFile(t *testing.T) *numberedFile {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "pages"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	for i := range numberedPages {
		if _, err := file.Write(testPage(byte(i + 1))); err != nil {
			t.Fatal(err)
		}
	}

	f := &numberedFile{store: openStore(t), file: file}
	if f.first, err = f.store.AddFile(PageArea{File: file, Pages: numberedPages, Hash: f.hash}); err != nil {
		t.Fatal(err)
	}
	return f
}

func (f *numberedFile) hash(i PageCount) pagetrie.Hash {
	f.lookups++
	if i != 0 && i == f.unreadable {
		panic(&pagetrie.Unreadable{Err: errors.New("unreadable index")})
	}
	return HashPage(testPage(byte(i + 1)))
}

func (f *numberedFile) read(i int) (page []byte, err error) {
	defer pagetrie.CatchUnreadable(&err)
	return f.store.Page(f.first + pagetrie.Value(i)), nil
}

// TestVerifyAhead: a scattered read verifies one page, and reads in order verify batches, each page once.
func TestVerifyAhead(t *testing.T) {
	f := newNumberedFile(t)
	for _, step := range []struct{ page, lookups int }{
		{page: 10, lookups: 1},
		{page: 0, lookups: 2},
		{page: 1, lookups: 17}, // up to page 16, without page 10
		{page: 16, lookups: 17},
		{page: 17, lookups: 33},
		{page: 33, lookups: numberedPages}, // the file ends
	} {
		if _, err := f.read(step.page); err != nil || f.lookups != step.lookups {
			t.Fatalf("after page %d: %d pages verified, want %d; error %v", step.page, f.lookups, step.lookups, err)
		}
	}
}

// TestVerifyAheadBlamesOnlyTheBadPage reads a file in order, with a bad page in every place of a batch.
func TestVerifyAheadBlamesOnlyTheBadPage(t *testing.T) {
	for name, spoil := range map[string]func(f *numberedFile, page int) error{
		"corrupt page": func(f *numberedFile, page int) error {
			_, err := f.file.WriteAt([]byte("corrupt"), int64(page)*PageSize+100)
			return err
		},
		"unreadable hash": func(f *numberedFile, page int) error {
			f.unreadable = PageCount(page)
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			for bad := 1; bad <= 18; bad++ {
				f := newNumberedFile(t)
				if err := spoil(f, bad); err != nil {
					t.Fatal(err)
				}
				for i := range numberedPages {
					page, err := f.read(i)
					if (err != nil) != (i == bad) || err == nil && !bytes.Equal(page, testPage(byte(i+1))) {
						t.Fatalf("page %d is bad; page %d has wrong bytes or the wrong error %v", bad, i, err)
					}
				}
			}
		})
	}
}

// TestVerifyAheadInTruncatedFile: reading beyond the end of a mapped file raises SIGBUS, which must not affect the
// pages that are left.
func TestVerifyAheadInTruncatedFile(t *testing.T) {
	const left = 5
	f := newNumberedFile(t)
	if err := f.file.Truncate(left * PageSize); err != nil {
		t.Fatal(err)
	}
	for i := range left {
		if _, err := f.read(i); err != nil {
			t.Errorf("page %d: %v", i, err)
		}
	}
}
