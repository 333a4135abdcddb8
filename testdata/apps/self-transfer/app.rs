//! A token. The bug reads both balances before it writes either, so a transfer to oneself creates money.
#[macro_use]
#[path = "../lib/ic.rs"]
mod ic;
use ic::*;
use std::collections::BTreeMap;

service!(b"service : {
    buy : (nat32) -> ();
    transfer : (principal, nat64) -> ();
    invariant_balances_match_supply : () -> (bool) query;
}");

state!({
    balances: BTreeMap<Principal, u64>,
    supply: u64,
});

fn balance(owner: &Principal) -> u64 {
    state().balances.get(owner).copied().unwrap_or(0)
}

#[export_name = "canister_update buy"]
extern "C" fn buy() {
    let amount = args::<u32>() as u64;
    state().supply = state().supply.checked_add(amount).unwrap();
    *state().balances.entry(caller()).or_default() += amount;
    reply(());
}

#[export_name = "canister_update transfer"]
extern "C" fn transfer() {
    let (to, amount): (Principal, u64) = args();
    let from = caller();
    let (sender, receiver) = (balance(&from), balance(&to));
    require(amount > 0 && amount <= sender, "invalid amount");
    state().balances.insert(from, sender - amount);
    let receiver = if FIXED { balance(&to) } else { receiver };
    state().balances.insert(to, receiver + amount);
    reply(());
}

#[export_name = "canister_query invariant_balances_match_supply"]
extern "C" fn invariant_balances_match_supply() {
    reply(state().balances.values().map(|&b| b as u128).sum::<u128>() == state().supply as u128);
}
