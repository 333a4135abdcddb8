// A till that numbers its receipts and keeps the newest. The bug packs the serial number into 11 bits.
#include "canister.h"

SERVICE("service : { sell : (nat32) -> (nat64); cancel_last : () -> (nat64); "
        "invariant_serials_increase : () -> (bool) query }");

enum { KEPT = 16 };

typedef struct {
    uint64_t serial : FIXED ? 43 : 11, cancels : 1, cents : 20;
} Receipt;

static struct {
    Receipt journal[KEPT];
    uint64_t printed;
} state;
PERSIST(state)

static Receipt *receipt(uint64_t n) { return &state.journal[n % KEPT]; }

static void print(uint32_t cents, bool cancels) {
    REQUIRE(state.printed < 1ull << 42, "the till is worn out");
    Receipt *r = receipt(state.printed);
    *r = (Receipt){.serial = ++state.printed, .cancels = cancels, .cents = cents};
    reply_nat64(r->serial);
}

UPDATE(sell) {
    ARGS(NAT32);
    uint32_t cents = arg(4);
    REQUIRE(cents < 1 << 20, "the amount is too large");
    print(cents, false);
}

UPDATE(cancel_last) {
    REQUIRE(state.printed > 0 && !receipt(state.printed - 1)->cancels, "there is no sale to cancel");
    print(receipt(state.printed - 1)->cents, true);
}

QUERY(invariant_serials_increase) {
    bool increase = true;
    for (uint64_t n = state.printed > KEPT ? state.printed - KEPT : 0; n + 1 < state.printed; n++)
        increase &= receipt(n)->serial < receipt(n + 1)->serial;
    reply_bool(increase);
}
