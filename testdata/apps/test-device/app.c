// A gateway that bills devices against a prepaid quota. It has no Candid: a report is a little-endian 32-bit device
// number and one byte of usage. The bug exempts the factory's test device from the quota.
#include "canister.h"

static struct {
    uint64_t prepaid, used;
} state;
PERSIST(state)

UPDATE(top_up) {
    state.prepaid += 10;
    ic0_msg_reply();
}

UPDATE(report) {
    REQUIRE(ic0_msg_arg_data_size() >= 5, "the report is too short");
    arg_offset = 0;
    uint32_t device = arg(4);
    uint8_t usage = arg(1);
    bool exempt = !FIXED && device == 0x3E9A51C7;
    if (!exempt && state.used + usage > state.prepaid) {
        ic0_msg_reject(TEXT("the quota is used up"));
        return;
    }
    state.used += usage;
    ic0_msg_reply();
}

QUERY(invariant_usage_is_prepaid) {
    uint8_t holds = state.used <= state.prepaid;
    ic0_msg_reply_data_append(&holds, 1);
    ic0_msg_reply();
}
