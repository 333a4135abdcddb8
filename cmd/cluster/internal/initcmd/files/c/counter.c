// A counter. Build it with ./build.sh, start a cluster with cluster up --detach, and then:
//
//   cluster install counter counter.wasm
//   cluster call counter add 5
//   cluster query counter get
//   cluster call counter subtract 9
//   cluster logs counter
//   cluster upgrade counter counter.wasm
//
// To search for calls and upgrades that break its property:
//
//   cluster fuzz --module counter.wasm
//
// Variables keep their values between messages. A message that traps changes nothing.

#include <stdbool.h>
#include <stdint.h>

#define IC0(name) __attribute__((import_module("ic0"), import_name(#name))) ic0_##name
#define EXPORT(name) __attribute__((export_name(name)))
#define TEXT(literal) literal, sizeof literal - 1

// The part of the System API that this canister uses.
uint32_t IC0(msg_arg_data_size)(void);
void IC0(msg_arg_data_copy)(void *to, uint32_t offset, uint32_t size);
void IC0(msg_reply_data_append)(const void *from, uint32_t size);
void IC0(msg_reply)(void);
void IC0(msg_reject)(const char *text, uint32_t size);
void IC0(debug_print)(const char *text, uint32_t size);
void IC0(trap)(const char *text, uint32_t size);
uint32_t IC0(stable_size)(void);
int32_t IC0(stable_grow)(uint32_t pages);
void IC0(stable_write)(uint32_t offset, const void *from, uint32_t size);
void IC0(stable_read)(void *to, uint32_t offset, uint32_t size);

static struct {
    uint64_t count, added, subtracted;
} state;

// Reads the argument as a decimal number. Rejects the message if it is none.
static bool amount(uint64_t *number) {
    char text[10];
    uint32_t size = ic0_msg_arg_data_size();
    bool good = size > 0 && size <= sizeof text;
    if (good)
        ic0_msg_arg_data_copy(text, 0, size);
    *number = 0;
    for (uint32_t i = 0; good && i < size; i++) {
        *number = *number * 10 + (text[i] - '0');
        good = text[i] >= '0' && text[i] <= '9' && *number <= UINT32_MAX;
    }
    if (!good)
        ic0_msg_reject(TEXT("expected a number from 0 to 4294967295"));
    return good;
}

static void reply(uint64_t number) {
    char text[20];
    uint32_t first = sizeof text;
    do
        text[--first] = '0' + number % 10;
    while (number /= 10);
    ic0_msg_reply_data_append(text + first, sizeof text - first);
    ic0_msg_reply();
}

EXPORT("canister_update add") void add(void) {
    uint64_t n;
    if (!amount(&n))
        return;
    ic0_debug_print(TEXT("adding"));
    state.added += n;
    reply(state.count += n);
}

EXPORT("canister_update subtract") void subtract(void) {
    uint64_t n;
    if (!amount(&n))
        return;
    if (n > state.count)
        ic0_trap(TEXT("the count cannot go below zero"));
    state.subtracted += n;
    reply(state.count -= n);
}

EXPORT("canister_query get") void get(void) { reply(state.count); }

// A property: cluster fuzz, run and chaos fail if a query named invariant_* does not reply true, the byte 1.
EXPORT("canister_query invariant_count_adds_up") void invariant_count_adds_up(void) {
    bool holds = state.count + state.subtracted == state.added;
    ic0_msg_reply_data_append(&holds, 1);
    ic0_msg_reply();
}

// An upgrade keeps stable memory only.
EXPORT("canister_pre_upgrade") void save(void) {
    if (ic0_stable_size() == 0)
        ic0_stable_grow(1);
    ic0_stable_write(0, &state, sizeof state);
}

EXPORT("canister_post_upgrade") void load(void) { ic0_stable_read(&state, 0, sizeof state); }
