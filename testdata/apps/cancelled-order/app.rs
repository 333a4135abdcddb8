//! A shop that reserves stock while it waits for a payment. The bug: the callback panics if the order was cancelled
//! meanwhile, which undoes the release of the stock.
#[macro_use]
#[path = "../lib/ic.rs"]
mod ic;
use ic::*;
use std::collections::BTreeMap;

service!(b"service : (principal) -> {
    restock : (nat8) -> ();
    order : (nat8) -> (nat32);
    cancel : (nat32) -> (bool);
    check_out : (nat32) -> (bool);
    at_rest_no_stock_is_reserved : () -> (bool) query;
}");

state!({
    payee: Principal,
    stock: u64,
    orders: BTreeMap<u32, u8>,
    reserved: BTreeMap<u32, u8>,
    last_order: u32,
});

#[export_name = "canister_init"]
extern "C" fn init() {
    state().payee = args();
}

#[export_name = "canister_update restock"]
extern "C" fn restock() {
    state().stock += args::<u8>() as u64;
    reply(());
}

#[export_name = "canister_update order"]
extern "C" fn order() {
    let s = state();
    s.last_order = s.last_order.checked_add(1).unwrap();
    s.orders.insert(s.last_order, args());
    reply(s.last_order);
}

#[export_name = "canister_update cancel"]
extern "C" fn cancel() {
    let (s, id) = (state(), args());
    require(!FIXED || !s.reserved.contains_key(&id), "the order is being paid");
    reply(s.orders.remove(&id).is_some());
}

#[export_name = "canister_update check_out"]
extern "C" fn check_out() {
    let (s, id) = (state(), args());
    require(s.orders.contains_key(&id) && !s.reserved.contains_key(&id), "the order is not open");
    let count = s.orders[&id];
    require(count as u64 <= s.stock, "out of stock");
    s.stock -= count as u64;
    s.reserved.insert(id, count);
    let cleanup = FIXED.then(|| release as Callback);
    call(&s.payee, "pay", 30 * count as u64, Then { env: id, replied, rejected, cleanup });
}

extern "C" fn release(id: u32) {
    state().stock += state().reserved.remove(&id).unwrap_or(0) as u64;
}

extern "C" fn replied(id: u32) {
    release(id);
    let paid: bool = args();
    if paid {
        state().stock -= state().orders.remove(&id).unwrap() as u64;
    }
    reply(paid);
}

extern "C" fn rejected(id: u32) {
    release(id);
    reply(false);
}

#[export_name = "canister_query at_rest_no_stock_is_reserved"]
extern "C" fn at_rest_no_stock_is_reserved() {
    reply(state().reserved.is_empty());
}
