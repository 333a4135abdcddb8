package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// Success counts the answered calls of one of the user's methods.
type Success struct {
	// Method is as in CallCount. Name is the name for people: that in the source of a Go package, and with the
	// canister's name only if there are several canisters.
	Method string `json:"method"`
	Name   string `json:"name"`
	Calls  uint64 `json:"calls"`
	// Succeeded counts the calls that were carried out, and did not reply with an error.
	Succeeded uint64 `json:"succeeded"`
}

// Successes has an element for each method, sorted by Method.
type Successes []Success

// SuccessesOf counts the calls and upgrades of the canisters that h names. If the run has chosen the methods itself,
// those of Go packages are listed even without a call.
func SuccessesOf(calls []CallCount, h *history.Header) (all Successes) {
	if slices.Contains(h.Parameters, history.GeneratedCalls) && h.Command == "" {
		for method := range h.GoMethods {
			all = all.with(Success{Method: method, Name: methodName(method, h)})
		}
	}

	for _, c := range calls {
		s := Success{Method: c.Method, Name: methodName(c.Method, h), Calls: c.Calls}
		if c.carriedOut() {
			s.Succeeded = c.Calls - c.Errors
		}
		if s.Name != "" && !c.unanswered() {
			all = all.with(s)
		}
	}
	return all
}

// methodName returns Success.Name, or "" unless title is a method or the upgrade of one of the user's canisters. A
// property is no such method.
func methodName(title string, h *history.Header) string {
	for _, canister := range h.Canisters {
		prefix := ""
		if len(h.Canisters) > 1 {
			prefix = canister + "."
		}

		method, isOwn := strings.CutPrefix(title, canister+".")
		switch {
		case title == canister+":upgrade" && prefix == "":
			return "upgrades"
		case title == canister+":upgrade":
			return "upgrades of " + canister
		case isOwn && !isLifecycle(title) && !isProperty(method):
			return prefix + cmp.Or(h.GoMethods[title], method)
		}
	}
	return ""
}

func isProperty(method string) bool {
	return strings.HasPrefix(method, "invariant_") || strings.HasPrefix(method, "at_rest_")
}

// with adds the counts of s, in place.
func (all Successes) with(s Success) Successes {
	i, found := slices.BinarySearchFunc(all, s, func(a, b Success) int { return cmp.Compare(a.Method, b.Method) })
	if !found {
		return slices.Insert(all, i, s)
	}
	all[i].Calls += s.Calls
	all[i].Succeeded += s.Succeeded
	return all
}

// Plus returns the sum of two lists. It changes neither.
func (all Successes) Plus(other Successes) Successes {
	sum := slices.Clone(all)
	for _, s := range other {
		sum = sum.with(s)
	}
	return sum
}

// maxSuccesses bounds the methods that a sentence names.
const maxSuccesses = 30

// Sentence returns the counts in one line, with a leading space, or "" if there are none. If there are too many, it
// names the methods with the fewest successes.
func (all Successes) Sentence() string {
	if len(all) == 0 {
		return ""
	}
	shown, rest := all, ""
	if len(all) > maxSuccesses {
		shown = slices.Clone(all)
		slices.SortStableFunc(shown, func(a, b Success) int { return cmp.Compare(a.Succeeded, b.Succeeded) })
		shown = shown[:maxSuccesses]
		rest = fmt.Sprintf("; --json has %d more", len(all)-maxSuccesses)
	}

	var counts []string
	for _, s := range shown {
		counts = append(counts, fmt.Sprintf("%s %d of %d", textfile.Escape(s.Name, ""), s.Succeeded, s.Calls))
	}
	return " Calls that succeeded: " + strings.Join(counts, ", ") + rest + "."
}
