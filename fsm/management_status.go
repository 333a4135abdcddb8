package fsm

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
)

// canisterStatus implements canister_status. A canister may ask for its own status; other callers need permission to
// see it.
func (q *request) canisterStatus() (Result, error) {
	t, r := q.anyTarget()
	if t == nil {
		return r, nil
	}
	if !t.record.shows(&t.record.settings().Status, q.from.Caller) && !q.isFrom(t) {
		return q.forbidden(&t.record), nil
	}
	return q.reply(t.record.status(t.record.live.State())), nil
}

// globalBytes is the number of bytes that each Wasm global adds to the reported size of a canister or snapshot.
const globalBytes = 17

// status returns the reply of canister_status as Candid text. state is the canister's current memories and globals.
func (c *canisterRecord) status(state canister.State) string {
	memory, stable := state.Memory.Size.Bytes(), state.Stable.Size.Bytes()
	hash, code, globals, chunks := "null", uint64(0), uint64(globalBytes*len(state.Globals)), c.chunks.bytes()
	if !c.empty() {
		hash, code = blobText(c.Module[:]), c.CodeBytes
	}
	l, snapshots := c.Limits, uint64(0)
	for _, s := range c.snapshots {
		snapshots += s.bytes()
	}
	return fmt.Sprintf(`(record {
  status = variant { %s }; ready_for_migration = false; module_hash = %s; memory_size = %d; version = %d;
  cycles = %s; reserved_cycles = 0; idle_cycles_burned_per_day = 0;
  settings = record { controllers = %s; wasm_memory_limit = %d; stable_memory_limit = %d; instruction_limit = %d;
    install_instruction_limit = %d; reply_limit = %d; %s };
  memory_metrics = record { wasm_memory_size = %d; stable_memory_size = %d; global_memory_size = %d; wasm_binary_size = %d;
    custom_sections_size = 0; canister_history_size = 0; wasm_chunk_store_size = %d; snapshots_size = %d; log_memory_store_size = 0 };
  query_stats = record { num_calls_total = 0; num_instructions_total = 0; request_payload_bytes_total = 0; response_payload_bytes_total = 0 } })`,
		c.Life, hash, memory+stable+globals+code+chunks+snapshots, c.Version, c.Cycles, vecText(c.Controllers, principalText),
		l.MemoryBytes, l.StableBytes, l.Fuel, l.InstallFuel, l.ReplyBytes, c.settings().text(),
		memory, stable, globals, code, chunks, snapshots)
}

// queryManagement answers a query to the management canister from a published state. Only canister_status is supported.
// asker is the calling canister in a composite query, or 0 for a client.
func (s *State) queryManagement(q Query, asker CanisterID) Result {
	switch {
	case q.Method == statusMethod:
		return s.queryStatus(q, asker)
	case managementMethod(q.Method, max(s.Rules, Rules2)) != nil || q.Method == "raw_rand":
		return rejected(codeReject, "%s is the management canister, which manages the others: it takes %s as an update, and only %s as a query too",
			ManagementCanister, q.Method, statusMethod)
	}
	return rejected(codeReject, "%s is the management canister, which manages the others: it has no method %q: %s", ManagementCanister, q.Method,
		whyAbsent(q.Method, max(s.Rules, Rules2)))
}

const statusMethod = "canister_status"

func (s *State) queryStatus(q Query, asker CanisterID) Result {
	r := request{method: q.Method, rules: s.Rules}
	err := r.decode(q.Arg)
	var principal []byte
	if err == nil {
		principal, err = principalField(r.arg, "canister_id")
	}
	if err != nil {
		return r.bad(err)
	}
	id, _ := canister.CanisterOf(principal)
	c := s.canister(CanisterID(id))
	if c == nil {
		return rejected(codeDestination, "there is no canister %s", canister.PrincipalText(principal))
	}
	if !c.shows(&c.settings().Status, callerOf(q.Caller)) && asker != c.ID {
		return r.forbidden(c)
	}
	return r.reply(c.status(c.State))
}
