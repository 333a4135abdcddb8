// A counter. Build it with ./build.sh, start a cluster with cluster up --detach, and then:
//
//   cluster install counter counter.wasm
//   cluster call counter add 5
//   cluster query counter get
//   cluster call counter subtract 9
//   cluster logs counter
//   cluster upgrade counter counter.wasm
//
// To search for calls and upgrades that break its property:
//
//   cluster fuzz --module counter.wasm
//
// Variables keep their values between messages. A message that traps changes nothing.

use std::cell::Cell;
use std::mem::size_of;

// The part of the System API that this canister uses.
#[link(wasm_import_module = "ic0")]
extern "C" {
    fn msg_arg_data_size() -> usize;
    fn msg_arg_data_copy(to: *mut u8, offset: usize, size: usize);
    fn msg_reply_data_append(from: *const u8, size: usize);
    fn msg_reply();
    fn msg_reject(text: *const u8, size: usize);
    fn debug_print(text: *const u8, size: usize);
    fn trap(text: *const u8, size: usize);
    fn stable_size() -> u32;
    fn stable_grow(pages: u32) -> i32;
    fn stable_write(offset: u32, from: *const State, size: usize);
    fn stable_read(to: *mut State, offset: u32, size: usize);
}

#[derive(Clone, Copy, Default)]
#[repr(C)]
struct State {
    count: u64,
    added: u64,
    subtracted: u64,
}

thread_local! {
    static STATE: Cell<State> = Cell::default();
}

fn state() -> State {
    STATE.with(Cell::get)
}

fn set_state(new: State) {
    STATE.with(|state| state.set(new));
}

#[export_name = "canister_update add"]
pub extern "C" fn add() {
    if let Some(n) = amount() {
        print(&format!("adding {n}"));
        let old = state();
        set_state(State { count: old.count + n, added: old.added + n, ..old });
        reply(state().count);
    }
}

#[export_name = "canister_update subtract"]
pub extern "C" fn subtract() {
    if let Some(n) = amount() {
        let old = state();
        assert!(n <= old.count, "the count cannot go below zero");
        set_state(State { count: old.count - n, subtracted: old.subtracted + n, ..old });
        reply(state().count);
    }
}

#[export_name = "canister_query get"]
pub extern "C" fn get() {
    reply(state().count);
}

/// A property: cluster fuzz, run and chaos fail if a query named invariant_* does not reply true, the byte 1.
#[export_name = "canister_query invariant_count_adds_up"]
pub extern "C" fn invariant_count_adds_up() {
    let State { count, added, subtracted } = state();
    let holds = u8::from(count + subtracted == added);
    unsafe {
        msg_reply_data_append(&holds, 1);
        msg_reply();
    }
}

/// Turns a panic into a trap with the panic's text.
#[export_name = "canister_init"]
pub extern "C" fn init() {
    std::panic::set_hook(Box::new(|panic| {
        let text = panic.to_string();
        unsafe { trap(text.as_ptr(), text.len()) }
    }));
}

/// An upgrade keeps stable memory only.
#[export_name = "canister_pre_upgrade"]
pub extern "C" fn save() {
    unsafe {
        if stable_size() == 0 {
            stable_grow(1);
        }
        stable_write(0, &state(), size_of::<State>());
    }
}

#[export_name = "canister_post_upgrade"]
pub extern "C" fn load() {
    init();
    let mut saved = State::default();
    unsafe { stable_read(&mut saved, 0, size_of::<State>()) }
    set_state(saved);
}

/// Reads the argument as a decimal number. Rejects the message if it is none.
fn amount() -> Option<u64> {
    let mut bytes = vec![0; unsafe { msg_arg_data_size() }];
    unsafe { msg_arg_data_copy(bytes.as_mut_ptr(), 0, bytes.len()) }
    let number = String::from_utf8_lossy(&bytes).parse::<u32>().ok();
    if number.is_none() {
        let text = "expected a number from 0 to 4294967295";
        unsafe { msg_reject(text.as_ptr(), text.len()) }
    }
    number.map(u64::from)
}

fn reply(number: u64) {
    let text = number.to_string();
    unsafe {
        msg_reply_data_append(text.as_ptr(), text.len());
        msg_reply();
    }
}

fn print(text: &str) {
    unsafe { debug_print(text.as_ptr(), text.len()) }
}
