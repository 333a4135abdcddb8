package usercache

import (
	"os"
	"testing"
)

func TestLink(t *testing.T) {
	c := newCache(t, 0)
	for _, target := range []string{"/first", "/first", "/second"} {
		link := c.Link("name", target)
		c.Put("entry", nil) // evicts all that it can
		if got, err := os.Readlink(link); got != target {
			t.Errorf("the link points to %q (%v), want %q", got, err, target)
		}
	}
	wantFiles(t, c.dir, "name")

	must(t, os.Chmod(c.dir, 0o777))
	for _, unusable := range []*Cache{c, nil} {
		if link := unusable.Link("name", "/second"); link != "" {
			t.Errorf("an unusable cache has the link %s", link)
		}
	}
}
