package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

// temporaryBinary matches the path of a test binary that go test removes at its end.
var temporaryBinary = regexp.MustCompile(`/go-build\d+/b\d+/[^/]+$`)

// repeat returns the command line that reruns one seed.
func repeat(o *config, seed uint64, out *outcome) string {
	words := []string{os.Args[0], "-seed", fmt.Sprint(seed)}
	if o.orders {
		words = append(words, "-orders")
	}
	if o.leaks {
		words = append(words, "-leaks")
	}
	if o.net == netPrivate {
		words = append(words, "-net", o.net)
	}
	if out.unfinished() {
		words = append(words, "-limit", o.limit.String())
	}
	if temporaryBinary.MatchString(o.program[0]) && o.underGoTest() {
		return "the same go test command, with " + forShell([]string{"-exec", forShell(words)})
	}
	return forShell(append(append(words, "--"), o.program...))
}

// forShell joins words, and quotes those that need it.
func forShell(words []string) string {
	for i, w := range words {
		if w == "" || strings.ContainsFunc(w, func(r rune) bool {
			return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=./:,@%", r)
		}) {
			words[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}
