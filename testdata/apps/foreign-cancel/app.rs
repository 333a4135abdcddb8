//! An exchange that holds the funds of open offers. The bug lets any caller cancel an offer and collect its funds.
#[macro_use]
#[path = "../lib/ic.rs"]
mod ic;
use ic::*;
use std::collections::BTreeMap;

service!(b"service : {
    deposit : (nat32) -> ();
    offer : (nat64) -> (nat32);
    cancel : (nat32) -> ();
    invariant_funds_stay_with_their_owner : () -> (bool) query;
}");

state!({
    deposited: BTreeMap<Principal, u64>,
    available: BTreeMap<Principal, u64>,
    offers: BTreeMap<u32, (Principal, u64)>,
    last_offer: u32,
});

#[export_name = "canister_update deposit"]
extern "C" fn deposit() {
    let amount = args::<u32>() as u64;
    let total = state().deposited.entry(caller()).or_default();
    *total = total.checked_add(amount).unwrap();
    *state().available.entry(caller()).or_default() += amount;
    reply(());
}

#[export_name = "canister_update offer"]
extern "C" fn offer() {
    let (s, amount) = (state(), args::<u64>());
    let available = s.available.entry(caller()).or_default();
    require(amount > 0 && amount <= *available, "invalid amount");
    require(s.offers.len() < 200, "the order book is full");
    *available -= amount;
    s.last_offer = s.last_offer.checked_add(1).unwrap();
    s.offers.insert(s.last_offer, (caller(), amount));
    reply(s.last_offer);
}

#[export_name = "canister_update cancel"]
extern "C" fn cancel() {
    let offer = state().offers.remove(&args());
    require(offer.is_some(), "there is no such offer");
    let (owner, amount) = offer.unwrap();
    require(!FIXED || owner == caller(), "the offer is not yours");
    *state().available.entry(caller()).or_default() += amount;
    reply(());
}

#[export_name = "canister_query invariant_funds_stay_with_their_owner"]
extern "C" fn invariant_funds_stay_with_their_owner() {
    let s = state();
    reply(s.available.iter().all(|(who, available)| {
        let offered: u64 = s.offers.values().filter(|offer| offer.0 == *who).map(|offer| offer.1).sum();
        available + offered == s.deposited.get(who).copied().unwrap_or(0)
    }));
}
