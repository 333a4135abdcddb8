//go:build linux && amd64

package main

import (
	"os"
	"strings"
	"testing"
)

// A mistyped name must not look like a test that passed with every seed.
func TestSearchSaysThatNoTestRan(t *testing.T) {
	needTracing(t)
	_, errs := command(t, 0, "-seeds", "1-3", os.Args[0], "-test.run=Mistyped")
	if !strings.Contains(errs, "nothing was searched") || strings.Contains(errs, "exactly: 3 seeds") {
		t.Error(errs)
	}
}
