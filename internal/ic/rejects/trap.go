package rejects

import (
	"fmt"
	"regexp"
	"strings"
)

// engineTraps maps the traps of Wasm instructions to the Internet Computer's names. It has none for the last three.
var engineTraps = map[string]string{
	"unreachable":                   "unreachable",
	"integer divide by zero":        "integer division by 0",
	"out of bounds memory access":   "heap out of bounds",
	"out of bounds table access":    "table out of bounds",
	"call stack exhausted":          "stack overflow",
	"indirect call to null":         "unknown",
	"integer overflow":              "unknown",
	"invalid conversion to integer": "unknown",
}

// hostTraps lists the failures of host functions that the Internet Computer reports as traps. Any other failure of a
// host function violates the contract of the System API.
var hostTraps = []struct {
	pattern *regexp.Regexp
	name    string
}{
	{starts(`\d+ bytes at \d+ are outside the stable memory `), "stable memory out of bounds"},
	{starts(`the stable memory of \d+ pages is too large `), "32 bit stable memory api used on a memory larger than 4GB"},
	{starts(`\d+ cycles do not fit into 64 bits`), "cycles amount exceeds 64-bit representation"},
	{starts(`out of bounds table access: `), "table out of bounds"},
}

// modes maps the kinds of execution to the Internet Computer's names.
var modes = map[string]string{
	"the start function": "start", "canister_init": "init", "canister_pre_upgrade": "pre upgrade",
	"an update": "update", "a query": "replicated query", "a composite query": "composite query",
	"a reply callback": "reply callback", "a reject callback": "reject callback", "a cleanup callback": "cleanup",
	"canister_inspect_message": "inspect message",
}

var (
	refusedGrowth = starts(`(growth was refused at the limit \w+ of \d+): `)
	wrongMode     = starts(`ic0\.(\w+) may not be called from (.*)$`)
	// exits matches the ends of a program that WASI and AssemblyScript offer. A module for the Internet Computer
	// implements them with ic0.trap.
	exits = starts(`(?:proc_exit\(|process\.exit\(|abort: )`)
)

// starts compiles a pattern that matches only at the start of a text.
func starts(pattern string) *regexp.Regexp { return regexp.MustCompile(`(?s)^` + pattern) }

// Trap returns the reject for an execution that trapped with the given text. Facts that the Internet Computer does not
// report, such as the canister's standard error, follow on lines of their own, where it has a backtrace.
func (c Call) Trap(text string) Reject {
	growth := ""
	if m := refusedGrowth.FindStringSubmatch(text); m != nil {
		text, growth = text[len(m[0]):], "\n"+m[1]
	}
	code, text := c.wordTrap(text)
	return c.executionError(code, text+growth)
}

func (c Call) wordTrap(text string) (errorCode, string) {
	const trap, violation = "Canister trapped: ", "Canister violated contract: "
	if message, explicit := strings.CutPrefix(text, "canister trapped: "); explicit || exits.MatchString(text) {
		return calledTrap, "Canister called `ic0.trap` with message: '" + message + "'"
	}
	reason, stderr, wrote := strings.Cut(text, "; standard error: ")
	if wrote {
		stderr = "\nstandard error: " + stderr
	}
	switch name := engineTraps[reason]; {
	case name == "unknown":
		return trapped, trap + name + "\n" + reason + stderr
	case name != "":
		return trapped, trap + name + stderr
	case reason == "indirect call type mismatch":
		return contractViolation, violation + "function invocation does not match its signature" + stderr
	case strings.HasPrefix(text, "more than 512 MiB of stable memory written"),
		strings.HasPrefix(text, "more than 2 GiB of stable memory written"):
		return memoryAccessLimit, "Canister exceeded memory access limits: " + text
	}
	for _, t := range hostTraps {
		if t.pattern.MatchString(text) {
			return trapped, trap + t.name
		}
	}
	if m := wrongMode.FindStringSubmatch(text); m != nil && modes[m[2]] != "" {
		mode := modes[m[2]]
		if c.Query && m[2] == "a query" {
			mode = "non replicated query"
		}
		text = fmt.Sprintf(`"ic0_%s" cannot be executed in %s mode`, m[1], mode)
	}
	return contractViolation, violation + text
}
