package wording

import (
	"fmt"
	"regexp"
	"strconv"
)

// This file works out which of the cluster's resource limits made a message fail, from the message's error
// text.
//
// Those texts are part of the replicated state and cannot change within a rule set, so most do not name the limit or
// the command that raises it. A canister can imitate them, so a hint is only advice, and no decision depends on it.

// LimitHint names a limit that was reached.
type LimitHint struct {
	// Limit is the limit's name in `cluster limits`.
	Limit string
	// Value is the limit's value, or 0 if the text only suggests that the limit was reached.
	Value uint64
	// Max is the highest value to which the limit can be set.
	Max uint64
	// PerCanister reports whether each canister has its own value.
	PerCanister bool
}

var (
	fuelLimit   = LimitHint{Limit: "Fuel", Max: 1 << 62, PerCanister: true}
	memoryLimit = LimitHint{Limit: "MemoryBytes", Max: 4 << 30, PerCanister: true}
	stableLimit = LimitHint{Limit: "StableBytes", Max: 64 << 30, PerCanister: true}
	replyLimit  = LimitHint{Limit: "ReplyBytes", Max: 64 << 20, PerCanister: true}
	argLimit    = LimitHint{Limit: "ArgBytes", Max: 16 << 20}
	stackLimit  = LimitHint{Limit: "StackUnits", Max: 1 << 20, PerCanister: true}
	moduleLimit = LimitHint{Limit: "ModuleBytes", Max: 64 << 20}
)

const wasmPage = 64 << 10

// limitPatterns map error texts to limits, and are tried in order. A pattern's capture group, if it has one, is the
// limit's value in multiples of unit.
var limitPatterns = []struct {
	text *regexp.Regexp
	unit uint64
	hint LimitHint
}{
	{regexp.MustCompile(`the limit of (\d+) (?:units of fuel|instructions for single message)`), 1, fuelLimit},
	{regexp.MustCompile(`limit MemoryBytes of (\d+)`), 1, memoryLimit},
	{regexp.MustCompile(`limit StableBytes of (\d+)`), 1, stableLimit},
	{regexp.MustCompile(`pages of 64 KiB at start, the limit is (\d+)`), wasmPage, memoryLimit},
	{regexp.MustCompile(`of \d+ bytes(?: and \d+ more)?, the limit is (\d+)`), 1, replyLimit},
	{regexp.MustCompile(`argument is \d+ bytes long, the cluster allows (\d+)`), 1, argLimit},
	{regexp.MustCompile(`module is \d+ bytes long, the cluster allows (\d+)`), 1, moduleLimit},
	{tooLarge, 1, argLimit},
	{regexp.MustCompile(`the cluster has (\d+) canisters, as many`), 1, LimitHint{Limit: "Canisters", Max: 1 << 20}},
	{regexp.MustCompile(`(\d+) calls wait at canister`), 1, LimitHint{Limit: "QueueMessages", Max: 1 << 16}},
	{regexp.MustCompile(`waits for (\d+) responses, as many`), 1, LimitHint{Limit: "Calls", Max: 1 << 16}},
	{regexp.MustCompile(`the cluster's queues`), 0, LimitHint{Limit: "CallBytes", Max: 384 << 20}},
	{regexp.MustCompile(`session \d+ is not open`), 0, LimitHint{Limit: "Sessions", Max: 1 << 20}},
	{regexp.MustCompile(`call stack exhausted|Canister trapped: stack overflow`), 0, stackLimit},
	// Before rule set 3, Lockstep's text does not say that memory could not grow. Match the texts of language runtimes
	// instead.
	{regexp.MustCompile(`(?i)cannot grow stable memory`), 0, stableLimit},
	{regexp.MustCompile(`(?i)cannot grow memory|out of memory|memory allocation of`), 0, memoryLimit},
}

// tooLarge matches the error with which the HTTP API refuses an oversized argument or module.
var tooLarge = regexp.MustCompile(`(?:body|the argument) has \d+ bytes, at most (\d+) are allowed`)

// FindLimitHint returns the limit that the text of an outcome or an error points to. The result is false if there is
// none. Set installing if the message carried a module.
func FindLimitHint(text string, installing bool) (LimitHint, bool) {
	for _, p := range limitPatterns {
		match := p.text.FindStringSubmatch(text)
		if match == nil {
			continue
		}
		h := p.hint
		switch {
		case installing && h == fuelLimit:
			h.Limit = "InstallFuel"
		case installing && p.text == tooLarge:
			h = moduleLimit
		}
		if len(match) > 1 {
			n, _ := strconv.ParseUint(match[1], 10, 64) // only digits; on overflow, n is the maximum
			h.Value = min(n, h.Max/p.unit) * p.unit
		}
		return h, true
	}
	return LimitHint{}, false
}

// Advice returns a sentence that names the limit. Unless the limit is at its maximum, the sentence ends with a command
// line that raises it: command, followed by NAME=VALUE.
func (h LimitHint) Advice(command string) string {
	if h == stackLimit { // the trap's text does not give the value
		return fmt.Sprintf("The limit %s was reached. Its default is also its maximum, so recurse less deeply. "+
			"Only if it was lowered: %s %s=%d", h.Limit, command, h.Limit, h.Max)
	}
	switch h.Value {
	case h.Max:
		return fmt.Sprintf("The limit %s was reached, and is at its maximum of %d", h.Limit, h.Max)
	case 0:
		return fmt.Sprintf("The limit %s may have been reached. To raise it to its maximum: %s %s=%d",
			h.Limit, command, h.Limit, h.Max)
	}
	// Suggest the maximum, since a size or count costs nothing until it is used. Fuel is raised less.
	raised := h.Max
	if h.Max == fuelLimit.Max {
		raised = max(min(h.Value, h.Max/10)*10, 4_000_000_000)
	}
	return fmt.Sprintf("The limit %s was reached. To raise it: %s %s=%d", h.Limit, command, h.Limit, raised)
}
