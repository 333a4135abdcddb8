package usercache

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

const (
	checkoutSuffix = ".checkout"
	// sealFile has the size and the hash of a checkout's other files. Its users hold a shared lock on it.
	sealFile = ".seal"
)

// Checkout is a large folder that is used in place. It is not evicted while it is open.
type Checkout struct {
	// Dir is its absolute path.
	Dir  string
	lock *fsutil.Lock
}

// Close allows its eviction.
func (c *Checkout) Close() error { return c.lock.Close() }

// Checkout opens the folder with the given key. If that is missing or has changed, fill writes it into an empty
// directory, which is then renamed. Checkout returns nil if the cache cannot be used, or fill fails.
func (c *Cache) Checkout(key string, fill func(dir string) error) (opened *Checkout) {
	c.use(func(f folder) {
		parent, err := filepath.Abs(c.dir)
		if info, statErr := os.Lstat(c.dir); err != nil || statErr != nil || !isOwn(info) { // as in Place
			return
		}

		dir := checkoutPath(parent, key)
		if opened = openCheckout(dir); opened == nil {
			opened = createCheckout(dir, fill)
		}
		evictCheckouts(parent, f.limit)
	})
	return opened
}

func checkoutPath(parent, key string) string {
	sum := sha256.Sum256([]byte(key))
	return filepath.Join(parent, fmt.Sprintf("%x%s", sum[:treeNameBytes], checkoutSuffix))
}

// openCheckout returns the checkout in dir if it is valid, and otherwise nil.
func openCheckout(dir string) *Checkout {
	lock, err := fsutil.TryLockShared(filepath.Join(dir, sealFile))
	if err != nil {
		return nil
	}

	want, _ := os.ReadFile(filepath.Join(dir, sealFile)) // no seal is empty
	if got, err := seal(dir); err != nil || got != string(want) || !lock.Current() {
		lock.Close()
		return nil
	}
	_ = os.Chtimes(dir, time.Time{}, time.Now()) // as in touch
	return &Checkout{Dir: dir, lock: lock}
}

func createCheckout(dir string, fill func(string) error) *Checkout {
	temporary := checkoutPath(filepath.Dir(dir), rand.Text()) + temporarySuffix
	defer os.RemoveAll(temporary)
	if os.Mkdir(temporary, 0o700) != nil || fill(temporary) != nil {
		return nil
	}
	text, err := seal(temporary)
	if err != nil || os.WriteFile(filepath.Join(temporary, sealFile), []byte(text), 0o600) != nil {
		return nil
	}

	// The folder in the way is that of a faster command, or has changed.
	if os.Rename(temporary, dir) != nil {
		if opened := openCheckout(dir); opened != nil {
			return opened
		}
		removeCheckout(dir)
		_ = os.Rename(temporary, dir) // openCheckout notices a failure
	}
	return openCheckout(dir)
}

// seal returns the contents of sealFile for dir.
func seal(dir string) (string, error) {
	hash, total := sha256.New(), int64(0)
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == filepath.Join(dir, sealFile) {
			return err
		}
		target, _ := os.Readlink(path) // "" for any other file
		fmt.Fprintf(hash, "%d %q %v %q\n", total, path[len(dir):], e.Type(), target)
		if !e.Type().IsRegular() {
			return nil
		}

		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		size, err := io.Copy(hash, file)
		total += size
		return err
	})
	return fmt.Sprintf("%d %x\n", total, hash.Sum(nil)), err
}

// removeCheckout removes a checkout unless it is open.
func removeCheckout(dir string) {
	lock, err := fsutil.TryLock(filepath.Join(dir, sealFile), 0o600)
	if err != nil {
		return
	}
	defer lock.Close()

	// Another command may create the folder again while its files are being removed.
	removed := checkoutPath(filepath.Dir(dir), rand.Text()) + temporarySuffix
	if lock.Current() && os.Rename(dir, removed) == nil {
		_ = os.RemoveAll(removed) // a later eviction tries again
	}
}

// evictCheckouts removes the abandoned, the expired, and the least recently used beyond the limit.
func evictCheckouts(parent string, limit int64) {
	var all []fs.FileInfo
	for _, dir := range fsutil.Glob(parent, strings.Repeat("[0-9a-f]", 2*treeNameBytes)+checkoutSuffix+"*") {
		switch info, err := os.Lstat(dir); {
		case err != nil:
		case filepath.Ext(dir) == checkoutSuffix:
			all = append(all, info)
		case filepath.Ext(dir) == temporarySuffix && time.Since(info.ModTime()) > abandoned:
			_ = os.RemoveAll(dir) // another command may have been faster
		}
	}
	slices.SortFunc(all, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })

	var total int64
	for _, info := range all {
		dir := filepath.Join(parent, info.Name())
		text, _ := os.ReadFile(filepath.Join(dir, sealFile)) // Sscan then fails
		var size int64
		_, err := fmt.Sscan(string(text), &size)
		total += size
		if err != nil || total > limit || time.Since(info.ModTime()) > treeLifetime {
			removeCheckout(dir)
		}
	}
}
