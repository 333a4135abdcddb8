// canister.h: Candid for primitive types, callers and upgrades, for the applications in C.
#ifndef CANISTER_H
#define CANISTER_H

#include <stdbool.h>

#include "ic0.h"

IC0(msg_caller_size) uint32_t ic0_msg_caller_size(void);
IC0(msg_caller_copy) void ic0_msg_caller_copy(void *to, uint32_t offset, uint32_t size);
IC0(stable64_size) int64_t ic0_stable64_size(void);

#ifdef VARIANT_fixed
#define FIXED 1
#else
#define FIXED 0
#endif

#define TEXT(literal) literal, sizeof literal - 1
#define SECOND 1000000000ull

// SERVICE embeds the Candid interface.
#define SERVICE(did) \
    __asm__(".section \".custom_section.icp:public candid:service\",\"\",@\n.ascii \"" did "\"\n.text\n")

// REQUIRE traps, and so undoes the message, unless the condition holds.
#define REQUIRE(condition, text) ((condition) ? (void)0 : ic0_trap(TEXT(text)))

// SAVE and LOAD move a variable through stable memory. PERSIST defines the upgrade hooks that do nothing else.
#define SAVE(state) save(&state, sizeof state)
#define LOAD(state) ic0_stable64_read((uintptr_t)&state, 0, sizeof state)
#define PERSIST(state) ENTRY(pre_upgrade) { SAVE(state); } ENTRY(post_upgrade) { LOAD(state); }

static void save(const void *state, uint32_t size) {
    int64_t missing = size / 65536 + 1 - ic0_stable64_size();
    REQUIRE(missing <= 0 || ic0_stable64_grow(missing) >= 0, "stable memory is full");
    ic0_stable64_write(0, (uintptr_t)state, size);
}

// Candid's type codes.
#define BOOL "\x7e"
#define NAT8 "\x7b"
#define NAT32 "\x79"
#define NAT64 "\x78"
#define PRINCIPAL "\x68"

typedef struct {
    uint8_t size, bytes[29];
} Principal;

static uint32_t arg_offset;

// arg reads the next little-endian number of the argument or reply. It traps beyond the end.
static uint64_t arg(uint32_t size) {
    uint64_t value = 0;
    ic0_msg_arg_data_copy(&value, arg_offset, size);
    arg_offset += size;
    return value;
}

// ARGS checks that the argument is Candid of these types, and moves to the first value.
#define ARGS(types) expect(TEXT(types))
static void expect(const char *types, uint32_t count) {
    arg_offset = 0;
    REQUIRE(arg(4) == 0x4c444944 && arg(1) == 0 && arg(1) == count, "invalid argument");
    for (uint32_t i = 0; i < count; i++)
        REQUIRE(arg(1) == (uint8_t)types[i], "invalid argument type");
}

static Principal arg_principal(void) {
    REQUIRE(arg(1) == 1, "invalid principal");
    Principal p = {.size = arg(1)};
    REQUIRE(p.size <= sizeof p.bytes, "invalid principal");
    ic0_msg_arg_data_copy(p.bytes, arg_offset, p.size);
    arg_offset += p.size;
    return p;
}

static Principal caller(void) {
    Principal p = {.size = ic0_msg_caller_size()};
    ic0_msg_caller_copy(p.bytes, 0, p.size);
    return p;
}

static bool same(const Principal *a, const Principal *b) {
    bool equal = a->size == b->size;
    for (uint32_t i = 0; equal && i < a->size; i++)
        equal = a->bytes[i] == b->bytes[i];
    return equal;
}

static void reply(void) {
    ic0_msg_reply_data_append(TEXT("DIDL\0\0"));
    ic0_msg_reply();
}

static void reply_bool(bool value) {
    ic0_msg_reply_data_append(TEXT("DIDL\0\1" BOOL));
    ic0_msg_reply_data_append(&value, 1);
    ic0_msg_reply();
}

static void reply_nat64(uint64_t value) {
    ic0_msg_reply_data_append(TEXT("DIDL\0\1" NAT64));
    ic0_msg_reply_data_append(&value, 8);
    ic0_msg_reply();
}

#endif
