package fsmtest

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The arguments, environment and working directory with which this process started. A child process gets the same ones,
// because it repeats the test's set-up.
var (
	initialArgs   = slices.Clone(os.Args[1:])
	initialEnv    = os.Environ()
	initialDir, _ = os.Getwd() // on error it is "", which starts the child in the current directory
)

// pattern returns the argument of go test -run that selects the named test. Its parent tests and its subtests run too.
func pattern(test string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
}

// ownArguments returns the command-line arguments other than the -test.* and -fsmtest.* flags. It takes them from the
// original command line, since not every flag can print its value.
func ownArguments() (own []string) {
	for rest := initialArgs; len(rest) > 0; {
		name, _, hasValue := strings.Cut(strings.TrimLeft(rest[0], "-"), "=")
		if !strings.HasPrefix(rest[0], "-") || name == "" { // the flags end here
			return append(own, rest...)
		}
		words := 1
		if !hasValue && takesValue(name) {
			words = min(2, len(rest))
		}
		if !strings.HasPrefix(name, "test.") && !strings.HasPrefix(name, "fsmtest.") {
			own = append(own, rest[:words]...)
		}
		rest = rest[words:]
	}
	return own
}

func takesValue(name string) bool {
	f := flag.Lookup(name)
	if f == nil {
		return false
	}
	value, ok := f.Value.(interface{ IsBoolFlag() bool })
	return !ok || !value.IsBoolFlag()
}

func (rn *runner) childArguments(seed uint64) []string {
	args := []string{"-test.run=" + pattern(rn.t.Name()), "-test.count=1", fmt.Sprint("-test.short=", testing.Short()), fmt.Sprint("-fsmtest.seed=", seed)}
	return append(args, ownArguments()...)
}

// bareWord matches a word that needs no quotes in a shell.
var bareWord = regexp.MustCompile(`^[\w=./,:-]+$`)

func (rn *runner) commandFor(seed uint64) string {
	line := fmt.Sprintf("go test -run '%s' -fsmtest.seed=%d", strings.ReplaceAll(pattern(rn.t.Name()), "'", `\x27`), seed)
	for i, word := range ownArguments() {
		if i == 0 {
			line += " -args"
		}
		if !bareWord.MatchString(word) {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		line += " " + word
	}
	return line
}
