// The program of map.mo. An upgrade moves the map through stable memory.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

#[link(wasm_import_module = "ic0")]
extern "C" {
    fn msg_arg_data_copy(to: *mut u32, offset: usize, size: usize);
    fn msg_reply_data_append(from: *const u8, size: usize);
    fn msg_reply();
    fn stable_grow(pages: usize) -> i32;
    fn stable_write(offset: usize, from: *const u8, size: usize);
    fn stable_read(to: *mut u8, offset: usize, size: usize);
}

const VALUE: usize = 256;
const RECORD: usize = 4 + VALUE;

thread_local! {
    static MAP: RefCell<BTreeMap<u32, Vec<u8>>> = RefCell::default();
    static PUTS: Cell<u32> = Cell::new(0);
}

/// Reads the Candid arguments (nat32, nat32).
fn arguments() -> [u32; 2] {
    let mut numbers = [0; 2];
    unsafe { msg_arg_data_copy(numbers.as_mut_ptr(), 8, 8) }
    numbers
}

fn reply(number: u32) {
    let bytes = [b"DIDL\x00\x01\x79".as_slice(), &number.to_le_bytes()].concat();
    unsafe {
        msg_reply_data_append(bytes.as_ptr(), bytes.len());
        msg_reply();
    }
}

#[export_name = "canister_update put"]
pub extern "C" fn put() {
    let [key, mut x] = arguments();
    let value = (0..VALUE).map(|_| {
        x = x.wrapping_mul(1664525).wrapping_add(1013904223);
        (x >> 24) as u8
    });
    MAP.with(|map| map.borrow_mut().insert(key, value.collect()));
    reply(PUTS.with(|puts| puts.replace(puts.get() + 1) + 1));
}

#[export_name = "canister_query sum"]
pub extern "C" fn sum() {
    let [first, count] = arguments();
    let add = |total: u32, b: &u8| total.wrapping_mul(31).wrapping_add(*b as u32);
    reply(MAP.with(|map| map.borrow().range(first..first + count).flat_map(|(_, v)| v).fold(0, add)));
}

fn write(offset: usize, bytes: &[u8]) {
    unsafe { stable_write(offset, bytes.as_ptr(), bytes.len()) }
}

fn read<const N: usize>(offset: usize) -> [u8; N] {
    let mut bytes = [0; N];
    unsafe { stable_read(bytes.as_mut_ptr(), offset, N) }
    bytes
}

#[export_name = "canister_pre_upgrade"]
pub extern "C" fn save() {
    let map = MAP.with(RefCell::take);
    unsafe { stable_grow((8 + map.len() * RECORD) / 65536 + 1) };
    write(0, &PUTS.with(Cell::get).to_le_bytes());
    write(4, &map.len().to_le_bytes());
    for (i, (key, value)) in map.iter().enumerate() {
        write(8 + i * RECORD, &key.to_le_bytes());
        write(12 + i * RECORD, value);
    }
}

#[export_name = "canister_post_upgrade"]
pub extern "C" fn load() {
    PUTS.with(|puts| puts.set(u32::from_le_bytes(read(0))));
    let entries = (0..usize::from_le_bytes(read(4)))
        .map(|i| (u32::from_le_bytes(read(8 + i * RECORD)), read::<VALUE>(12 + i * RECORD).to_vec()));
    MAP.with(|map| map.replace(entries.collect()));
}
