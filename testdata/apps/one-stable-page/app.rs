//! A message board. The bug reserves one page of stable memory, so the upgrade traps once the posts exceed 64 KiB.
#[macro_use]
#[path = "../lib/ic.rs"]
mod ic;
use ic::*;

service!(b"service : {
    post : (text) -> (nat64);
    retract : () -> (bool);
    invariant_posts_are_kept : () -> (bool) query;
}");

state!({
    posts: Vec<(Principal, String)>,
    posted: u64,
    retracted: u64,
}, pages: |size| if FIXED { size / PAGE + 1 } else { 1 });

#[export_name = "canister_update post"]
extern "C" fn post() {
    let (s, text) = (state(), args::<String>());
    require(!text.is_empty() && text.len() <= 280, "want 1 to 280 bytes");
    require(s.posts.len() < 100_000, "the board is full");
    s.posts.push((caller(), text));
    s.posted += 1;
    reply(s.posted);
}

/// Removes the newest post, if it is the caller's.
#[export_name = "canister_update retract"]
extern "C" fn retract() {
    let s = state();
    let own = s.posts.last().map_or(false, |post| post.0 == caller());
    if own {
        s.posts.pop();
        s.retracted += 1;
    }
    reply(own);
}

#[export_name = "canister_query invariant_posts_are_kept"]
extern "C" fn invariant_posts_are_kept() {
    reply(state().posts.len() as u64 == state().posted - state().retracted);
}
