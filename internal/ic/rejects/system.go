package rejects

import (
	"regexp"
	"strconv"
	"strings"
)

// quoted matches a name as the verb %q writes it.
const quoted = `"(?:[^"\\]|\\.)*"`

// CompositeAsUpdate is the text of the failure of a replicated call of a composite query.
const CompositeAsUpdate = "Composite query cannot be called in replicated mode"

// systemErrors lists the state machine's own failures. In a wording, ID stands for Call.Canister and $1 and $2 for
// the pattern's groups. An empty wording keeps the text.
var systemErrors = []struct {
	pattern   *regexp.Regexp
	code      errorCode
	wording   string
	execution bool
}{
	{pattern: starts(`the limit of (\d+) units of fuel is used up$`), code: instructionLimit, execution: true,
		wording: "Canister exceeded the limit of $1 instructions for single message execution."},
	{pattern: starts(`canister ` + quoted + ` has no module$`), code: moduleNotFound, execution: true,
		wording: "Attempted to execute a message, but the canister contains no Wasm module."},
	{pattern: starts(`canister ` + quoted + ` has (\d+) bytes of memory, more than its wasm_memory_limit of (\d+)$`),
		code: memoryLimit, execution: true,
		wording: "Canister exceeded its current Wasm memory limit of $2 bytes. The peak Wasm memory usage was $1 bytes. " +
			"If the canister reaches 4GiB, then it may stop functioning and may become unrecoverable. " +
			"Please reach out to the canister owner to investigate the reason for the increased memory usage. " +
			"It might be necessary to move data from the Wasm memory to the stable memory. " +
			"If such high Wasm memory usage is expected and safe, then the developer can increase " +
			"the Wasm memory limit in the canister settings."},
	{pattern: starts(`the canister did not reply$`), code: didNotReply, wording: "Canister ID did not reply to the call"},
	{pattern: starts(`there is no canister ([a-z0-9-]+)$`), code: notFound, wording: "Canister $1 not found"},
	{pattern: starts(`there is no canister ` + quoted + `$`), code: notFound, wording: "Canister ID not found"},
	{pattern: starts(`canister ` + quoted + ` was deleted$`), code: notFound, wording: "Canister ID not found"},
	{pattern: starts(`canister ` + quoted + ` is stopped$`), code: stopped, wording: "Canister ID is stopped"},
	{pattern: starts(`canister ` + quoted + ` is stopping$`), code: stopping, wording: "Canister ID is stopping"},
	{pattern: starts(`canister ` + quoted + ` is \w+: stop it first$`), code: notStopped,
		wording: "Canister ID must be stopped before it is deleted."},
	{pattern: starts(`canister ` + quoted + ` was started again$`), code: stopCancelled,
		wording: "Canister ID's stop request was cancelled."},
	{pattern: starts(`(?:\w+: )?the caller (?:[a-z0-9-]+ )?is not a controller of `), code: invalidController,
		wording: "Only the controllers of the canister ID can control it."},
	{pattern: starts(`there is a canister ` + quoted + ` already$`), code: nonEmpty,
		wording: "Canister ID cannot be installed because the canister is not empty. " +
			"Try installing with mode='reinstall' instead."},
	{pattern: starts(`Caller [a-z0-9-]+ is not allowed to access canister logs$`), code: rejectedMessage},
	{pattern: starts(`Stop canister request timed out`), code: stopTimeout},
	{pattern: starts(`(?:Missing|Invalid) upgrade option: `), code: contractViolation},
	{pattern: starts(`\w+: canister ` + quoted + ` has no module$`), code: moduleNotFound},
	{pattern: starts(`canister ` + quoted + ` waits for \d+ responses, as many as `), code: queueFull},
	{pattern: starts(`canister ` + quoted + ` waits for \d+ responses, .*: stop it first$`), code: notStopped},
	{pattern: starts(`the calls of a composite query are nested too deeply`), code: queryTooDeep,
		wording: "Composite query calls exceeded the maximum call depth."},
	{pattern: starts(CompositeAsUpdate + `$`), code: compositeAsUpdate},
	{pattern: starts(`Management canister has no method '`), code: methodNotFound},
}

// managementErrors gives error codes to failures of management methods whose reject code depends on the rule set or on
// the argument. An entry applies only if its reject code is that of the failure, and keeps the text. The first match
// wins.
var managementErrors = []struct {
	pattern *regexp.Regexp
	code    errorCode
}{
	{starts(`the cluster has \d+ canisters, `), tooManyCanisters},
	{starts(`\w+: (?:specified_id: )?canister [a-z0-9-]+ exists already$`), canisterExists},
	{starts(`\w+: (?:\w+: )?canister ` + quoted + ` has no snapshot `), snapshotNotFound},
	{starts(`\w+: (?:\w+: )?canister ` + quoted + ` has (?:no snapshot |\d+ snapshots, )`), rejectedMessage},
	{starts(`(?:The canister [a-z0-9-]+ has no |Failed to create snapshot |Only a controller of )`), rejectedMessage},
	{starts(`\w+: the snapshot was taken from the canister, `), snapshotImmutable},
	{starts(`\w+: `), invalidPayload},
	{starts(`(?:upload_chunk|install_chunked_code|\w+: settings): `), contractViolation},
}

var (
	noMethod    = starts(`the canister has no (update|query)(?: or query)? method (".*)`)
	notAccepted = starts(`canister ` + quoted + ` did not accept the message(?:: (.*))?$`)
)

// System returns the reject for a failure that the state machine reports, other than a trap. An unknown text keeps its
// wording and the given reject code.
func (c Call) System(code uint32, text string) Reject {
	if m := noMethod.FindStringSubmatch(text); m != nil {
		name, err := strconv.Unquote(m[2])
		if err != nil { // the end of a long name is cut off
			name = m[2][1:]
		}
		name = strings.ToValidUTF8(name, "\uFFFD")
		return c.executionError(methodNotFound, "Canister has no "+m[1]+" method '"+name+"'.")
	}
	if strings.HasPrefix(text, "module refused: ") {
		return c.InvalidModule(text)
	}
	for _, e := range systemErrors {
		m := e.pattern.FindStringSubmatch(text)
		if m == nil {
			continue
		}
		wording := strings.NewReplacer("ID", c.Canister, "$1", m[min(1, len(m)-1)], "$2", m[len(m)-1]).Replace(e.wording)
		switch {
		case e.execution:
			return c.executionError(e.code, wording)
		case wording == "":
			wording = text
		case c.Query && e.code == stopped:
			wording += " and therefore does not have a CallContextManager"
		}
		return e.code.reject(wording)
	}
	for _, e := range managementErrors {
		if r := e.code.reject(text); r.Code == code && e.pattern.MatchString(text) {
			return r
		}
	}
	return Reject{Code: code, Text: text}
}

// InvalidModule returns the reject for a module that cannot be installed for the given reason.
func (c Call) InvalidModule(reason string) Reject {
	return c.executionError(invalidWasm, "Canister's Wasm module is not valid: "+reason)
}

// Inspection returns the reject for a message that canister_inspect_message did not accept. refusal is the result of
// fsm.Machine.Inspect.
func (c Call) Inspection(refusal string) Reject {
	m := notAccepted.FindStringSubmatch(refusal)
	if m == nil || m[1] == "" {
		return c.executionError(rejectedMessage, "Canister rejected the message")
	}
	if r := c.System(0, m[1]); r.ErrorCode == instructionLimit.String() {
		return r
	}
	return c.Trap(m[1])
}
