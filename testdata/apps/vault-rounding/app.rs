//! A vault that issues shares. The bug rounds down the shares that a withdrawal costs, at the other holders' expense.
#[macro_use]
#[path = "../lib/ic.rs"]
mod ic;
use ic::*;
use std::collections::BTreeMap;

service!(b"service : {
    deposit : (nat32) -> (nat64);
    harvest : (nat32) -> ();
    withdraw : (nat64) -> (nat64);
    invariant_share_price_never_falls : () -> (bool) query;
}");

state!({
    holdings: BTreeMap<Principal, u64>,
    assets: u64,
    shares: u64,
    published: (u64, u64), // assets and shares when the price was last published
});

#[export_name = "canister_update deposit"]
extern "C" fn deposit() {
    let (s, amount) = (state(), args::<u32>() as u64);
    let first = s.shares == 0;
    let minted = if first { amount } else { (amount as u128 * s.shares as u128 / s.assets as u128) as u64 };
    require(minted > 0, "the deposit is too small");
    s.assets = s.assets.checked_add(amount).unwrap();
    s.shares += minted;
    *s.holdings.entry(caller()).or_default() += minted;
    if first {
        s.published = (s.assets, s.shares);
    }
    reply(minted);
}

/// Adds a yield and publishes the new price.
#[export_name = "canister_update harvest"]
extern "C" fn harvest() {
    let s = state();
    require(s.shares > 0, "the vault is empty");
    s.assets = s.assets.checked_add(args::<u32>() as u64).unwrap();
    s.published = (s.assets, s.shares);
    reply(());
}

#[export_name = "canister_update withdraw"]
extern "C" fn withdraw() {
    let (s, amount) = (state(), args::<u64>());
    require(amount > 0 && amount <= s.assets && s.shares > 0, "invalid amount");
    let round_up = if FIXED { s.assets - 1 } else { 0 };
    let burned = ((amount as u128 * s.shares as u128 + round_up as u128) / s.assets as u128) as u64;
    let held = s.holdings.entry(caller()).or_default();
    require(*held > 0 && burned <= *held, "not enough shares");
    *held -= burned;
    s.shares -= burned;
    s.assets -= amount;
    reply(burned);
}

#[export_name = "canister_query invariant_share_price_never_falls"]
extern "C" fn invariant_share_price_never_falls() {
    let s = state();
    reply(s.assets as u128 * s.published.1 as u128 >= s.published.0 as u128 * s.shares as u128);
}
