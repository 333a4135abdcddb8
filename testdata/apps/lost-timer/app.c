// Sends reminders from the global timer. An upgrade clears that timer, and the bug does not set it again.
#include "canister.h"

SERVICE("service : { remind_in : (nat32) -> (); sent : () -> (nat64) query; "
        "at_rest_none_overdue : () -> (bool) query }");

enum { REMINDERS = 32 };

static struct {
    uint64_t due[REMINDERS], sent;
    uint32_t count;
} state;

// earliest returns the time of the next reminder, or 0 if there is none.
static uint64_t earliest(void) {
    uint64_t first = 0;
    for (uint32_t i = 0; i < state.count; i++)
        if (first == 0 || state.due[i] < first)
            first = state.due[i];
    return first;
}

UPDATE(remind_in) {
    ARGS(NAT32);
    uint64_t seconds = arg(4);
    REQUIRE(seconds >= 1 && seconds <= 7 * 86400, "want a second to a week");
    REQUIRE(state.count < REMINDERS, "too many reminders");
    state.due[state.count++] = ic0_time() + seconds * SECOND;
    ic0_global_timer_set(earliest());
    reply();
}

ENTRY(global_timer) {
    for (uint32_t i = state.count; i-- > 0;)
        if (state.due[i] <= (uint64_t)ic0_time()) {
            state.due[i] = state.due[--state.count];
            state.sent++;
        }
    ic0_global_timer_set(earliest());
}

ENTRY(pre_upgrade) { SAVE(state); }

ENTRY(post_upgrade) {
    LOAD(state);
    if (FIXED)
        ic0_global_timer_set(earliest());
}

QUERY(sent) { reply_nat64(state.sent); }

QUERY(at_rest_none_overdue) { reply_bool(state.count == 0 || earliest() + 60 * SECOND > (uint64_t)ic0_time()); }
