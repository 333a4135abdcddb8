//! A catalogue that fetches prices from a supplier. The bug assumes that responses come in the order of the calls.
#[macro_use]
#[path = "../lib/ic.rs"]
mod ic;
use ic::*;
use std::collections::BTreeMap;

service!(b"service : (principal) -> {
    refresh : (nat32) -> (bool);
    invariant_quotes_match_items : () -> (bool) query;
}");

state!({
    supplier: Principal,
    waiting: Vec<u32>,
    quotes: BTreeMap<u32, (u32, u64)>, // by item: the supplier's item number and price
});

#[export_name = "canister_init"]
extern "C" fn init() {
    state().supplier = args();
}

#[export_name = "canister_update refresh"]
extern "C" fn refresh() {
    let (s, item) = (state(), args::<u32>());
    require(item < 100, "there is no such item");
    require(!s.waiting.contains(&item), "the item is being refreshed");
    s.waiting.push(item);
    call(&s.supplier, "quote", item, Then { env: item, replied, rejected, cleanup: Some(forget) });
}

extern "C" fn forget(item: u32) {
    state().waiting.retain(|&other| other != item);
}

extern "C" fn replied(asked: u32) {
    let item = if FIXED { asked } else { state().waiting[0] };
    forget(item);
    state().quotes.insert(item, args());
    reply(true);
}

extern "C" fn rejected(item: u32) {
    forget(item);
    reply(false);
}

#[export_name = "canister_query invariant_quotes_match_items"]
extern "C" fn invariant_quotes_match_items() {
    reply(state().quotes.iter().all(|(item, quote)| quote.0 == *item));
}
