// Leases a resource for an hour at a time. The bug counts milliseconds in 32 bits: after 49.7 days the clock wraps
// around, and an expired lease is valid again.
#include "canister.h"

SERVICE("service : { acquire : () -> (bool); release : () -> (bool); invariant_leases_expire : () -> (bool) query }");

#if FIXED
typedef uint64_t Millis;
#else
typedef uint32_t Millis;
#endif

enum { TERM_SECONDS = 3600 };

static struct {
    uint64_t installed, granted; // in nanoseconds
    Millis expires;
    Principal holder;
} state;
PERSIST(state)

INIT { state.installed = ic0_time(); }

static Millis uptime(void) { return (ic0_time() - state.installed) / 1000000; }
static bool held(void) { return uptime() < state.expires; }

UPDATE(acquire) {
    Principal who = caller();
    bool granted = !held() || same(&who, &state.holder);
    if (granted) {
        state.holder = who;
        state.granted = ic0_time();
        state.expires = uptime() + TERM_SECONDS * 1000;
    }
    reply_bool(granted);
}

UPDATE(release) {
    Principal who = caller();
    bool holds = held() && same(&who, &state.holder);
    if (holds)
        state.expires = 0;
    reply_bool(holds);
}

QUERY(invariant_leases_expire) { reply_bool(!held() || ic0_time() - state.granted <= TERM_SECONDS * SECOND); }
