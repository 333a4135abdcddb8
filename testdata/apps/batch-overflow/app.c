// A token with airdrops. The bug lets count * value overflow, so the sender pays less than the receivers get.
#include "canister.h"

SERVICE("service : { buy : (nat32) -> (); airdrop : (nat8, nat64) -> (); "
        "invariant_balances_match_supply : () -> (bool) query }");

enum { ACCOUNTS = 64 };

static struct {
    Principal owners[ACCOUNTS];
    uint64_t balances[ACCOUNTS], supply;
    uint32_t count;
} state;
PERSIST(state)

static uint64_t *balance(Principal owner) {
    for (uint32_t i = 0; i < state.count; i++)
        if (same(&state.owners[i], &owner))
            return &state.balances[i];
    REQUIRE(state.count < ACCOUNTS, "too many accounts");
    state.owners[state.count] = owner;
    return &state.balances[state.count++];
}

UPDATE(buy) {
    ARGS(NAT32);
    uint64_t amount = arg(4);
    REQUIRE(amount <= UINT64_MAX - state.supply, "sold out");
    *balance(caller()) += amount;
    state.supply += amount;
    reply();
}

// airdrop gives value to each of the count oldest accounts.
UPDATE(airdrop) {
    ARGS(NAT8 NAT64);
    uint64_t count = arg(1), value = arg(8), *from = balance(caller());
    REQUIRE(count > 0 && count <= state.count, "invalid count");
    REQUIRE(FIXED ? value <= *from / count : count * value <= *from, "insufficient funds");
    *from -= count * value;
    for (uint32_t i = 0; i < count; i++)
        state.balances[i] += value;
    reply();
}

QUERY(invariant_balances_match_supply) {
    uint64_t sum = 0;
    bool overflow = false;
    for (uint32_t i = 0; i < state.count; i++)
        overflow |= __builtin_add_overflow(sum, state.balances[i], &sum);
    reply_bool(!overflow && sum == state.supply);
}
