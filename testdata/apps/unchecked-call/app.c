// A wallet that pays a supplier. The bug ignores the result of call_perform: if the call cannot be sent, no callback
// ever runs, and the money stays on its way.
#include "canister.h"

SERVICE("service : (principal) -> { deposit : (nat32) -> (); spend : (nat32) -> (bool); "
        "invariant_money_adds_up : () -> (bool) query; at_rest_nothing_on_its_way : () -> (bool) query }");

static struct {
    Principal supplier;
    uint64_t received, balance, on_its_way, spent;
    uint64_t unclear; // after a trap, to be compared with the supplier's statement
} state;
PERSIST(state)

INIT {
    ARGS(PRINCIPAL);
    state.supplier = arg_principal();
}

UPDATE(deposit) {
    ARGS(NAT32);
    uint32_t amount = arg(4);
    state.received += amount;
    state.balance += amount;
    reply();
}

static void settle(uint32_t amount, uint64_t *account) {
    state.on_its_way -= amount;
    *account += amount;
}

static void replied(uint32_t amount) {
    ARGS(BOOL);
    bool paid = arg(1);
    settle(amount, paid ? &state.spent : &state.balance);
    reply_bool(paid);
}

static void rejected(uint32_t amount) {
    settle(amount, &state.balance);
    reply_bool(false);
}

static void trapped(uint32_t amount) { settle(amount, &state.unclear); }

UPDATE(spend) {
    ARGS(NAT32);
    uint64_t amount = arg(4);
    REQUIRE(amount <= state.balance, "insufficient funds");
    state.balance -= amount;
    state.on_its_way += amount;
    ic0_call_new(state.supplier.bytes, state.supplier.size, TEXT("pay"), replied, amount, rejected, amount);
    ic0_call_on_cleanup(trapped, amount);
    ic0_call_data_append(TEXT("DIDL\0\1" NAT64));
    ic0_call_data_append(&amount, 8);
    if (ic0_call_perform() != 0 && FIXED)
        rejected(amount);
}

QUERY(invariant_money_adds_up) {
    reply_bool(state.received == state.balance + state.on_its_way + state.spent + state.unclear);
}

QUERY(at_rest_nothing_on_its_way) { reply_bool(state.on_its_way == 0); }
