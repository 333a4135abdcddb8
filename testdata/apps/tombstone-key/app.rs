//! A registry of member numbers in a hash table. The bug accepts the number that marks deleted slots.
#[macro_use]
#[path = "../lib/ic.rs"]
mod ic;
use ic::*;

service!(b"service : {
    join : (nat32) -> (bool);
    leave : (nat32) -> (bool);
    invariant_every_member_is_listed : () -> (bool) query;
}");

const SLOTS: usize = 256;
const EMPTY: u32 = 0;
const DELETED: u32 = 0xC4F1_5A27;

state!({
    slots: Vec<u32>,
    members: u32,
});

#[export_name = "canister_init"]
extern "C" fn init() {
    state().slots = vec![EMPTY; SLOTS];
}

fn number() -> u32 {
    let number = args();
    require(number != EMPTY && (!FIXED || number != DELETED), "the number is reserved");
    number
}

fn probe(number: u32) -> impl Iterator<Item = usize> {
    (0..SLOTS).map(move |step| (number as usize % SLOTS + step) % SLOTS)
}

fn find(number: u32) -> Option<usize> {
    let slots = &state().slots;
    probe(number).take_while(|&i| slots[i] != EMPTY).find(|&i| slots[i] == number)
}

fn is_free(slot: u32) -> bool {
    slot == EMPTY || slot == DELETED
}

#[export_name = "canister_update join"]
extern "C" fn join() {
    let (s, number) = (state(), number());
    match (find(number), probe(number).find(|&i| is_free(s.slots[i]))) {
        (None, Some(free)) => {
            s.slots[free] = number;
            s.members += 1;
            reply(true)
        }
        _ => reply(false),
    }
}

#[export_name = "canister_update leave"]
extern "C" fn leave() {
    let found = find(number());
    if let Some(i) = found {
        state().slots[i] = DELETED;
        state().members -= 1;
    }
    reply(found.is_some());
}

#[export_name = "canister_query invariant_every_member_is_listed"]
extern "C" fn invariant_every_member_is_listed() {
    reply(state().slots.iter().filter(|&&slot| !is_free(slot)).count() == state().members as usize);
}
