// A supplier that quotes prices and takes payments. Several applications call it.
#include "canister.h"

SERVICE("service : { pay : (nat64) -> (bool); quote : (nat32) -> (nat32, nat64); set_markup : (nat8) -> () }");

static struct {
    uint8_t markup;
} state;
PERSIST(state)

UPDATE(pay) {
    ARGS(NAT64);
    reply_bool(arg(8) <= 1000000);
}

UPDATE(set_markup) {
    ARGS(NAT8);
    state.markup = arg(1);
    reply();
}

// quote replies with the item and its price.
UPDATE(quote) {
    ARGS(NAT32);
    uint32_t item = arg(4);
    uint64_t price = 100 + 7ull * item + state.markup;
    ic0_msg_reply_data_append(TEXT("DIDL\0\2" NAT32 NAT64));
    ic0_msg_reply_data_append(&item, 4);
    ic0_msg_reply_data_append(&price, 8);
    ic0_msg_reply();
}
