package fsm

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// A canister's lifecycle is changed in two ways. Client messages run alone, after all earlier work in the round. Calls
// to the management canister run after the round's executions (management.go).

// command is a request to change a canister's lifecycle state.
type command struct {
	kind Kind
	// from is the requester, which receives the result.
	from origin
	// number identifies the execution within the round (canister.Env.Message), if the command runs canister code.
	number      uint64
	module, arg []byte
	options     canister.UpgradeOptions
	// senderVersion is the call's sender_canister_version argument, or nil. It is only recorded in the canister's
	// history.
	senderVersion *uint64
	// conforming is set for a call of the management canister from Rules5 on. Such an installation follows the Internet
	// Computer's specification where that differs from the installations that clients send as messages.
	conforming bool
}

// change applies message i of the round, which installs, upgrades, stops, starts or deletes a canister, or changes
// limits. It first runs all work planned before the message.
func (w *roundWork) change(i int) error {
	if err := w.execute(); err != nil {
		return err
	}
	msg := &w.round.Messages[i]
	c := &command{kind: msg.Kind, from: w.client(i), number: uint64(i), module: msg.Module, arg: msg.Arg,
		options: msg.upgradeOptions()}
	id, found := w.machine.names[msg.Canister]
	var r Result
	var err error
	switch {
	case msg.Kind == KindLimits && msg.Canister == "":
		r = w.setLimits(string(msg.Arg))
	case msg.Kind == KindInstall && !found:
		r, err = w.install(msg, c)
	case !found:
		r = w.refusal("there is no canister %q", msg.Canister)
	case msg.Extra != nil && len(msg.Extra.Variables) > 0:
		r = w.refusal("there is a canister %q already", msg.Canister)
	default:
		r, err = w.command(w.turn(id), c)
	}
	if err != nil || r.Status == 0 {
		return err
	}
	w.answer(c.from, r)
	return nil
}

// command checks that the sender is a controller of the turn's canister, and then runs the lifecycle command c. If the
// result's Status is 0, the command answers the sender itself, now or in a later round; otherwise the caller must send
// the result.
func (w *roundWork) command(t *turn, c *command) (r Result, err error) {
	if !t.record.controlledBy(c.from.Caller) {
		return w.refusal("the caller %s is not a controller of canister %q", canister.PrincipalText(c.from.Caller), t.record.Name), nil
	}
	switch c.kind {
	case KindInstall:
		if !t.record.empty() {
			return w.refusal("there is a canister %q already", t.record.Name), nil
		}
		return w.reinstall(t, c)
	case KindUpgrade:
		return w.upgrade(t, c)
	case KindReinstall:
		return w.reinstall(t, c)
	case KindStop:
		t.stop(c.from)
	case KindStart:
		t.start(c.from)
	case KindDelete:
		if r, err = w.delete(t); err != nil || r.Status != StatusReplied {
			return r, err
		}
	case KindLimits:
		return w.limitCanister(t, string(c.arg))
	default:
		panic(fmt.Sprintf("fsm: %s is no command", c.kind))
	}
	w.collect(t)
	return r, nil
}

// refusal returns the result for a request that the state machine refuses.
func (w *roundWork) refusal(format string, args ...any) Result {
	return Result{Status: StatusRefused, Text: frozen.Sprintf(format, args...), Round: w.next.Round}
}

// answer sends a result to the client or canister o that waits for it. It must not be called while canisters are
// executing.
func (w *roundWork) answer(o origin, r Result) {
	r.Round = w.next.Round
	if o.Kind == fromCanister {
		w.deliverResponse(o.Canister, responseOf(o.Call, r).refunding(o))
		return
	}
	w.complete(clientAnswer{o, r})
}

func (c *canisterRecord) controlledBy(caller []byte) bool {
	return slices.ContainsFunc(c.Controllers, func(p []byte) bool { return bytes.Equal(p, caller) })
}

// A canister without code has a placeholder module without methods. Before Rules5 that is the shortest valid module.
// Since users install that one too, Rules5 adds a custom section to tell them apart.
var (
	emptyModule      = []byte("\x00asm\x01\x00\x00\x00")
	emptyModule5     = append(slices.Clip(emptyModule), "\x00\x0f\x0elockstep:empty"...)
	emptyModule5Hash = canister.ModuleHash(sha256.Sum256(emptyModule5))
)

// placeholder returns the module of a canister that is created or uninstalled under rules.
func placeholder(rules Rules) []byte {
	if rules >= markedPlaceholderRules {
		return emptyModule5
	}
	return emptyModule
}

// empty reports whether a canister has no code.
func (c *canisterRecord) empty() bool {
	if c.Rules >= markedPlaceholderRules {
		return c.Module == emptyModule5Hash
	}
	return c.CodeBytes == uint64(len(emptyModule))
}

// create creates a canister from a module. The canister exists only if the result is a reply.
func (w *roundWork) create(n *creation, c *command) (CanisterID, Result, error) {
	m := w.machine
	id := cmp.Or(n.id, w.next.NextCanister)
	name := cmp.Or(n.name, canister.PrincipalText(canister.Principal(uint64(id))))
	if m.names[name] != 0 {
		return 0, w.refusal("there is a canister %q already", name), nil
	}
	if w.next.full() {
		return 0, w.refusal("the cluster has %d canisters, as many as it allows", len(w.next.canisters)), nil
	}
	record := canisterRecord{ID: id, Name: name, Controllers: n.controllers, Limits: n.limits, Life: Running,
		callState: newCallState(), Cycles: n.cycles}
	if w.next.Rules >= profileRules {
		record.profile = newProfile(n.kept)
		w.noteChange(&record, c.from, c.senderVersion, creationDetails(&record))
	}
	live, outcome, r, err := w.newLive(&record, c)
	if live == nil {
		m.logs.drop(id) // another canister will get the ID
		return 0, r, err
	}
	if err := w.enterModule(&record, c, live, outcome); err != nil {
		return 0, r, err
	}
	if w.next.Rules >= versionRules && record.empty() {
		record.Version = 0
	}
	if n.minted {
		w.next.supply.mint(n.cycles)
	}
	w.next.use(id)
	w.noteMemorySetting(id, &n.canisterSettings)
	w.next.putCanisters([]*canisterRecord{&record})
	m.names[name] = id
	return id, r, nil
}

// install creates a canister for a client's message. The caller becomes its controller.
func (w *roundWork) install(msg *Message, c *command) (Result, error) {
	n := w.newCreation(c.from.Caller)
	if n.name = msg.Canister; msg.Extra != nil {
		n.kept.Variables = sortedVariables(msg.Extra.Variables)
	}
	_, r, err := w.create(&n, c)
	return r, err
}

// newLive compiles the command's module and installs it in a new Wasm instance, under the record's limits. It does not
// modify the record. The returned canister is nil unless the installation succeeded.
func (w *roundWork) newLive(record *canisterRecord, c *command) (*canister.Canister, canister.Outcome, Result, error) {
	fail := func(r Result, err error) (*canister.Canister, canister.Outcome, Result, error) {
		if err != nil {
			err = fmt.Errorf("round %d: %s canister %s: %w", w.next.Round, c.kind, record.Name, err)
		}
		return nil, canister.Outcome{}, r, err
	}
	at := site{canister: record.Name, task: c.kind.String()}
	w.machine.activity.begin(at)
	defer w.machine.activity.end(at)
	config := w.machine.canisterConfig(w.next.memory.limitsForNewCode(record), w.next.Rules)
	module, refusal, err := w.machine.compile(c.module, w.next.Limits, config)
	if err != nil || refusal != "" {
		return fail(w.refusal("%s", refusal), err)
	}
	env := w.env(record, c.from.Caller, c.number)
	if w.next.Rules >= versionRules { // canister_init sees the new version, and not the timer of an earlier module
		env.Version, env.Timer = env.Version+1, 0
	}
	live, outcome, err := canister.Install(config, module, env, c.arg)
	if err != nil {
		return fail(Result{}, err)
	}
	w.logHookTrap(record.ID, &outcome)
	if live != nil {
		w.machine.own(live)
		w.machine.cfg.Trace.Installed(config, module, env, c.arg)
	}
	return live, outcome, resultOf(outcome, w.next.Round), nil
}

// enterModule updates the canister record c after a successful installation or upgrade, which the command by requested.
// It stores the module's bytes and the new Wasm instance (live), applies the timer and burned cycles of the
// initialization's outcome, and adds a history entry.
func (w *roundWork) enterModule(c *canisterRecord, by *command, live *canister.Canister, outcome canister.Outcome) error {
	code, err := storePages(w.machine.pages, by.module)
	if err != nil {
		return fmt.Errorf("round %d: keep module of canister %s: %w", w.next.Round, c.Name, err)
	}
	c.Module, c.Code, c.CodeBytes = live.Module().Program.Hash, code, uint64(len(by.module))
	c.live, c.State, c.Rules = live, live.State(), w.next.Rules
	c.Version++
	c.Timer = 0
	if outcome.Timer != nil {
		c.Timer = *outcome.Timer
	}
	c.Cycles = c.Cycles.Sub(outcome.CyclesBurned)
	w.next.supply.burn(outcome.CyclesBurned)
	w.next.memory.enforce(c)
	w.noteMemory(c)
	if c.profile != nil && (by.kind != KindInstall || !c.empty()) {
		w.noteChange(c, by.from, by.senderVersion, deploymentDetails(c, by.kind))
	}
	return nil
}

// upgrade atomically replaces a canister's module and keeps its state as described by canister.Upgrade. Outstanding
// calls prevent it, because their callbacks are functions of the old module. A conforming upgrade goes ahead, as on the
// Internet Computer: the callbacks then call the same table entries of the new module.
func (w *roundWork) upgrade(t *turn, c *command) (Result, error) {
	record := &t.record
	if c.conforming && record.empty() {
		return w.refusal("canister %q has no module", record.Name), nil
	}
	if n := len(record.Calls); n > 0 && !c.conforming {
		return w.refusal("canister %q waits for %d responses, whose callbacks are functions of the module that it has now: stop it first", record.Name, n), nil
	}
	at := site{canister: record.Name, task: c.kind.String()}
	w.machine.activity.begin(at)
	defer w.machine.activity.end(at)
	config := w.machine.canisterConfig(w.next.memory.limitsForNewCode(record), w.next.Rules)
	module, refusal, err := w.machine.compile(c.module, w.next.Limits, config)
	if err != nil || refusal != "" {
		return w.refusal("%s", refusal), err
	}
	if refusal := c.checkPersistence(record.live.Module().Program, module.Program); refusal != "" {
		return w.refusal("%s", refusal), nil
	}
	if err := w.auditOutgoing(record); err != nil {
		return Result{}, err
	}
	record.protectSnapshots()
	live, outcome, err := canister.Upgrade(config, record.live, module,
		w.env(record, c.from.Caller, c.number), c.arg, c.options)
	if err != nil {
		return Result{}, fmt.Errorf("round %d: upgrade canister %s: %w", w.next.Round, record.Name, err)
	}
	w.logHookTrap(record.ID, &outcome)
	r := w.upgradeResult(c, outcome)
	if live == nil {
		return r, nil
	}
	w.machine.own(live)
	w.retire(record, false)
	if !c.conforming {
		// canister_post_upgrade saw the version raised by one. With the increment in enterModule, later executions see
		// it raised by two.
		record.Version++
	}
	return r, w.enterModule(record, c, live, outcome)
}

// reinstall atomically replaces a canister with a fresh installation under the same name and ID. Callers waiting for
// the old canister are answered, and responses to its calls will be dropped. A conforming reinstallation keeps both,
// unless it uninstalls the canister.
func (w *roundWork) reinstall(t *turn, c *command) (Result, error) {
	record := &t.record
	logged := w.machine.logs.nextIndex(record.ID)
	live, outcome, r, err := w.newLive(record, c)
	if live == nil {
		return r, err
	}
	if w.next.Rules >= logRules {
		w.machine.logs.purge(record.ID, logged)
	}
	w.retire(record, true)
	switch {
	case !c.conforming:
		t.abandonCalls(frozen.Sprintf("canister %q was installed anew", record.Name))
	case bytes.Equal(c.module, emptyModule5):
		t.abandonCalls("Canister has been uninstalled.")
	}
	if err := w.enterModule(record, c, live, outcome); err != nil {
		return r, err
	}
	w.collect(t)
	return r, nil
}

// abandonCalls rejects the callers that wait for the canister, and forgets the canister's outstanding calls.
func (t *turn) abandonCalls(reason string) {
	for _, context := range t.record.Contexts {
		if !context.Answered {
			t.respond(context.Origin, Result{Status: StatusRejected, RejectCode: codeReject, Fuel: context.Fuel, Text: reason})
		}
	}
	t.record.Contexts, t.record.Calls = nil, nil
	t.settleStop()
}

// retire schedules the record's Wasm instance and module bytes to be freed once no published state uses them. If
// memories is true, its linear and stable memory are freed too. Pages shared with the canister's snapshots are kept.
func (w *roundWork) retire(c *canisterRecord, memories bool) {
	gone := memorySet{codeMemory: c.Code}
	if memories {
		state := c.live.State()
		gone[linearMemory], gone[stableMemory] = state.Memory, state.Stable
	}
	w.machine.retire(c.live, w.next.Round, gone.without(c.snapshotMemories()))
}

// done is the result of a successful stop or start: the management canister's empty Candid reply.
var done = Result{Status: StatusReplied, Reply: noValues}

// noValues is the Candid encoding of an empty argument list.
var noValues = []byte("DIDL\x00\x00")

// delete removes a stopped canister. Calls queued for it are rejected.
func (w *roundWork) delete(t *turn) (Result, error) {
	c := &t.record
	if c.Life != Stopped {
		return w.refusal("canister %q is %s: stop it first", c.Name, c.Life), nil
	}
	for _, q := range c.Queue {
		if !q.Response {
			t.respond(q.Origin, Result{Status: StatusRejected, RejectCode: codeDestination, Text: frozen.Sprintf("canister %q was deleted", c.Name)})
		} else {
			t.burned = t.burned.Add(q.Origin.Cycles)
		}
	}
	t.burned = t.burned.Add(c.Cycles)
	for len(c.snapshots) > 0 {
		w.dropSnapshot(c, 0)
	}
	w.retire(c, true)
	w.clearChunks(c)
	w.machine.logs.drop(c.ID)
	delete(w.machine.names, c.Name)
	delete(w.turns, c.ID)
	w.left, w.sorted = append(w.left, t), nil
	w.next.removeCanister(c.ID)
	w.next.memory.put(memorySetting{Canister: c.ID})
	return Result{Status: StatusReplied, Round: w.next.Round}, nil
}
