package usercache

import (
	"os"
	"path/filepath"
	"sync"
	"testing"
)

func fillWith(text string) func(string) error {
	return func(dir string) error { return os.WriteFile(filepath.Join(dir, "file"), []byte(text), 0o600) }
}

func textOf(c *Checkout) string {
	text, _ := os.ReadFile(filepath.Join(c.Dir, "file"))
	return string(text)
}

func TestCheckoutIsSharedUntilItChanges(t *testing.T) {
	cache := At(filepath.Join(t.TempDir(), "cache"))
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			if c := cache.Checkout("key", fillWith("one")); c == nil || textOf(c) != "one" || c.Close() != nil {
				t.Errorf("a concurrent command got %v", c)
			}
		})
	}
	group.Wait()

	open := cache.Checkout("key", fillWith("two"))
	if textOf(open) != "one" {
		t.Error("a valid checkout was written again")
	}
	if err := fillWith("won")(open.Dir); err != nil {
		t.Fatal(err)
	}
	if cache.Checkout("key", fillWith("two")) != nil {
		t.Error("a changed checkout was used, or an open one replaced")
	}
	open.Close()
	if got := textOf(cache.Checkout("key", fillWith("two"))); got != "two" {
		t.Errorf("a changed checkout has %q", got)
	}
}

func TestOnlyClosedCheckoutsAreEvicted(t *testing.T) {
	cache := &Cache{dir: filepath.Join(t.TempDir(), "cache"), limit: 1}
	open, closed := cache.Checkout("a", fillWith("a")), cache.Checkout("b", fillWith("b"))
	defer open.Close()
	closed.Close()

	last := cache.Checkout("c", fillWith("c"))
	if got := textOf(open) + textOf(closed) + textOf(last); got != "ac" {
		t.Errorf("%q are left, want a and c", got)
	}
}
