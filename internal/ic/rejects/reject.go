package rejects

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Reject is a failure in the Internet Computer's terms.
type Reject struct {
	// Code is the reject code.
	Code uint32
	// ErrorCode is a label such as IC0503, or empty if the Internet Computer has no such failure.
	ErrorCode string
	Text      string
	// fromExecution is set for an error of the canister's execution, as opposed to one of routing or management.
	fromExecution bool
}

// CallerText returns what ic0.msg_reject_msg holds in a canister whose replicated call of another canister has failed.
// Agents, composite queries and callers of the management canister read Text instead.
func (r Reject) CallerText() string {
	switch {
	case r.ErrorCode == didNotReply.String():
		return "No response"
	case r.fromExecution, r.ErrorCode == compositeAsUpdate.String():
		return r.ErrorCode + ": " + r.Text
	}
	return r.Text
}

// Call describes the call that failed.
type Call struct {
	// Canister is the principal, as text, of the callee or of the canister that a management call names.
	Canister string
	// Query is set for a query that is not replicated.
	Query bool
}

// errorCode is the number of an error code. Its first digit is the reject code.
type errorCode uint32

const (
	tooManyCanisters  errorCode = 102
	queueFull         errorCode = 201
	canisterExists    errorCode = 205
	stopTimeout       errorCode = 206
	notFound          errorCode = 301
	snapshotNotFound  errorCode = 305
	rejectedMessage   errorCode = 406
	invalidPayload    errorCode = 408
	snapshotImmutable errorCode = 409
	trapped           errorCode = 502
	calledTrap        errorCode = 503
	contractViolation errorCode = 504
	invalidWasm       errorCode = 505
	didNotReply       errorCode = 506
	stopped           errorCode = 508
	stopping          errorCode = 509
	notStopped        errorCode = 510
	stopCancelled     errorCode = 511
	invalidController errorCode = 512
	nonEmpty          errorCode = 514
	instructionLimit  errorCode = 522
	memoryAccessLimit errorCode = 524
	queryTooDeep      errorCode = 525
	compositeAsUpdate errorCode = 527
	methodNotFound    errorCode = 536
	moduleNotFound    errorCode = 537
	memoryLimit       errorCode = 539
)

func (e errorCode) String() string { return fmt.Sprintf("IC%04d", uint32(e)) }

func (e errorCode) reject(text string) Reject {
	return Reject{Code: uint32(e / 100), ErrorCode: e.String(), Text: text}
}

const (
	helpLink = " See documentation: https://internetcomputer.org/docs/current/references/execution-errors#"
	trapHelp = "Consider gracefully handling failures from this canister or altering the canister to handle exceptions."
)

// helps holds the advice that follows an execution error. Suites use its first words to find the end of a message.
var helps = map[errorCode]string{
	trapped:        trapHelp + helpLink + "trapped",
	calledTrap:     trapHelp + helpLink + "trapped-explicitly",
	methodNotFound: "Check that the method being called is exported by the target canister." + helpLink + "method-not-found",
	moduleNotFound: "Please install code to this canister before calling it." + helpLink + "wasm-module-not-found",
	instructionLimit: "Try optimizing this method to consume fewer instructions or split the work across multiple " +
		"messages." + helpLink + "instruction-limit-exceeded",
	memoryLimit: "Try checking the canister for a possible memory leak or modifying it to use more stable memory " +
		"instead of Wasm memory." + helpLink + "wasm-memory-limit-exceeded",
}

// executionError returns the reject for a failed execution. A text that ends in a full stop gets a second one before
// the advice, as on the Internet Computer.
func (c Call) executionError(e errorCode, text string) Reject {
	if help := helps[e]; help != "" {
		text += ".\n" + help
	}
	r := e.reject("Error from Canister " + c.Canister + ": " + text)
	r.fromExecution = true
	return r
}

var origin = regexp.MustCompile(`(?:IC0\d{3}: )?Error from Canister [a-z0-9-]+: `)

// Brief returns text without the advice and the canister's principal that an execution error has, so that a line of
// limited length shows the cause. The error may be anywhere in text, since canisters pass on the rejects of callees.
func Brief(text string) string {
	if !strings.Contains(text, "Error from Canister ") {
		return text
	}
	text = origin.ReplaceAllString(text, "")
	for _, e := range slices.Backward(slices.Sorted(maps.Keys(helps))) { // the advice for trapped begins calledTrap's
		text = strings.ReplaceAll(text, ".\n"+helps[e], "")
	}
	return text
}

// IsUpgradeRefusal reports whether the text of a trap says that a Go package has refused an upgrade, because it cannot
// show that the state would be kept. A marshaler's failure or a panic is no refusal.
func IsUpgradeRefusal(trap string) bool {
	return strings.HasPrefix(upgradeTrap.FindString(trap), "the state cannot be ")
}

// upgradeTrap matches the words that introduce the cause of a failed upgrade. Only the first match counts, since the
// program's own text follows it.
var upgradeTrap = regexp.MustCompile(`(the state cannot be (kept|saved)|trapped: (panic|New|a marshaler has failed)|` +
	`; standard error): `)
