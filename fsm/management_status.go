package fsm

import (
	"fmt"
	"strings"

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
	return q.reply(q.next.status(&t.record, t.record.live.State())), nil
}

// globalBytes is the number of bytes that each Wasm global adds to the reported size of a canister or snapshot.
const globalBytes = 17

// status returns the reply of canister_status for c as Candid text. state is the canister's current memories and
// globals.
func (s *State) status(c *canisterRecord, state canister.State) string {
	memory, stable := state.Memory.Size.Bytes(), state.Stable.Size.Bytes()
	hash, code, globals, chunks := "null", uint64(0), uint64(globalBytes*len(state.Globals)), c.chunks.bytes()
	if !c.empty() {
		hash, code = blobText(c.Module[:]), c.CodeBytes
	}
	l, snapshots := c.Limits, uint64(0)
	for _, snapshot := range c.snapshots {
		snapshots += snapshot.bytes()
	}
	sections, migratable := uint64(0), false
	if s.Rules >= fullStatusRules {
		sections, migratable = metadataBytes(c.live.Module().Program), c.Life == Stopped && len(c.Queue) == 0
		chunks = uint64(len(c.chunks.list)) * chunkBytes
	}
	return fmt.Sprintf(`(record {
  status = variant { %s }; ready_for_migration = %t; module_hash = %s; memory_size = %d; version = %d;
  cycles = %s; reserved_cycles = 0; idle_cycles_burned_per_day = 0;
  settings = record { controllers = %s; wasm_memory_limit = %d; stable_memory_limit = %d; instruction_limit = %d;
    install_instruction_limit = %d; reply_limit = %d; %s };
  memory_metrics = record { wasm_memory_size = %d; stable_memory_size = %d; global_memory_size = %d; wasm_binary_size = %d;
    custom_sections_size = %d; canister_history_size = 0; wasm_chunk_store_size = %d; snapshots_size = %d; log_memory_store_size = 0 };
  query_stats = record { num_calls_total = 0; num_instructions_total = 0; request_payload_bytes_total = 0; response_payload_bytes_total = 0 } })`,
		c.Life, migratable, hash, memory+stable+globals+code+sections+chunks+snapshots, c.Version, c.Cycles,
		vecText(c.Controllers, principalText), s.memory.of(c), l.StableBytes, l.Fuel, l.InstallFuel, l.ReplyBytes, c.settings().text(),
		memory, stable, globals, code, sections, chunks, snapshots)
}

// metadataBytes returns the size of the names, without their prefixes, and contents of a module's metadata.
func metadataBytes(p *canister.Program) (sum uint64) {
	for name, contents := range p.Sections {
		_, name, _ = strings.Cut(name, " ")
		sum += uint64(len(name) + len(contents))
	}
	return sum
}

// noCosts is the reply of canister_metrics. Nothing costs cycles, and those that a canister burns itself are counted
// only for the whole cluster.
const noCosts = `(record { cycles_consumed = record { memory = 0; compute_allocation = 0; ingress_induction = 0;
  instructions = 0; request_and_response_transmission = 0; uninstall = 0; canister_creation = 0; http_outcalls = 0;
  burned_cycles = 0 } })`

func (q *request) canisterMetrics() (Result, error) {
	if t, r := q.target(false); t == nil {
		return r, nil
	}
	return q.reply(noCosts), nil
}
