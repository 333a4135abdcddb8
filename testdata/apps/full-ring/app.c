// A job queue in a ring buffer. The bug fills the last slot, after which a full ring looks empty.
#include "canister.h"

SERVICE("service : { submit : (nat32) -> (bool); take : () -> (nat64); "
        "invariant_no_job_is_lost : () -> (bool) query }");

enum { SLOTS = 1024 };

static struct {
    uint32_t jobs[SLOTS], head, tail;
    uint64_t accepted, taken;
} state;
PERSIST(state)

static uint32_t waiting(void) { return (state.tail - state.head) % SLOTS; }

UPDATE(submit) {
    ARGS(NAT32);
    bool room = waiting() < (FIXED ? SLOTS - 1 : SLOTS);
    if (room) {
        state.jobs[state.tail] = arg(4);
        state.tail = (state.tail + 1) % SLOTS;
        state.accepted++;
    }
    reply_bool(room);
}

UPDATE(take) {
    REQUIRE(waiting() > 0, "no job waits");
    uint32_t job = state.jobs[state.head];
    state.head = (state.head + 1) % SLOTS;
    state.taken++;
    reply_nat64(job);
}

QUERY(invariant_no_job_is_lost) { reply_bool(state.accepted == state.taken + waiting()); }
