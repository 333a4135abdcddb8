//! Candid for primitive types, calls and upgrades, for the applications in Rust.
#![allow(dead_code, unused_macros)]

use std::collections::BTreeMap;

pub const FIXED: bool = cfg!(fixed);

pub type Callback = extern "C" fn(u32);

#[link(wasm_import_module = "ic0")]
extern "C" {
    fn msg_arg_data_size() -> usize;
    fn msg_arg_data_copy(to: *mut u8, offset: usize, size: usize);
    fn msg_caller_size() -> usize;
    fn msg_caller_copy(to: *mut u8, offset: usize, size: usize);
    fn msg_reply_data_append(from: *const u8, size: usize);
    fn msg_reply();
    fn trap(text: *const u8, size: usize);
    fn call_new(to: *const u8, n: usize, method: *const u8, m: usize, ok: Callback, a: u32, err: Callback, b: u32);
    fn call_on_cleanup(cleanup: Callback, env: u32);
    fn call_data_append(from: *const u8, size: usize);
    fn call_perform() -> u32;
    fn stable_size() -> usize;
    fn stable_grow(pages: usize) -> i32;
    fn stable_write(offset: usize, from: *const u8, size: usize);
    fn stable_read(to: *mut u8, offset: usize, size: usize);
}

/// Traps, and so undoes the message, unless the condition holds.
pub fn require(condition: bool, text: &str) {
    if !condition {
        unsafe { trap(text.as_ptr(), text.len()) }
    }
}

#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Principal(Vec<u8>);

pub fn caller() -> Principal {
    let mut bytes = vec![0; unsafe { msg_caller_size() }];
    unsafe { msg_caller_copy(bytes.as_mut_ptr(), 0, bytes.len()) }
    Principal(bytes)
}

/// A value in Candid's encoding, which also serves for stable memory. `types` lists the type codes of a primitive
/// value or a tuple of them.
pub trait Value: Sized {
    fn types(_out: &mut Vec<u8>) {}
    fn read(from: &mut &[u8]) -> Self;
    fn write(&self, out: &mut Vec<u8>);
}

fn take<'a>(from: &mut &'a [u8], size: usize) -> &'a [u8] {
    require(size <= from.len(), "the value is cut short");
    let (first, rest) = from.split_at(size);
    *from = rest;
    first
}

fn read_length(from: &mut &[u8]) -> usize {
    match u8::read(from) as usize {
        low @ 0..=127 => low,
        low => low & 127 | read_length(from) << 7,
    }
}

fn write_length(mut length: usize, out: &mut Vec<u8>) {
    while length > 127 {
        out.push(length as u8 | 128);
        length >>= 7;
    }
    out.push(length as u8);
}

macro_rules! value {
    ($type:ty, $code:expr, |$from:ident| $read:expr, |$value:ident, $out:ident| $write:expr) => {
        impl Value for $type {
            fn types(out: &mut Vec<u8>) { out.push($code) }
            fn read($from: &mut &[u8]) -> Self { $read }
            fn write(&self, $out: &mut Vec<u8>) { let $value = self; $write }
        }
    };
}
value!(u8, 0x7b, |from| take(from, 1)[0], |v, out| out.push(*v));
value!(bool, 0x7e, |from| u8::read(from) == 1, |v, out| out.push(*v as u8));
value!(u32, 0x79, |from| u32::from_le_bytes(take(from, 4).try_into().unwrap()), |v, out| out.extend(v.to_le_bytes()));
value!(u64, 0x78, |from| u64::from_le_bytes(take(from, 8).try_into().unwrap()), |v, out| out.extend(v.to_le_bytes()));
value!(String, 0x71, |from| String::from_utf8(Vec::read(from)).unwrap(), |v, out| v.as_bytes().to_vec().write(out));
value!(Principal, 0x68, |from| Principal(<(u8, Vec<u8>)>::read(from).1), |v, out| (1u8, v.0.clone()).write(out));

macro_rules! tuple {
    ($($type:ident $index:tt),*) => {
        #[allow(unused_variables)]
        impl<$($type: Value),*> Value for ($($type,)*) {
            fn types(out: &mut Vec<u8>) { $($type::types(out);)* }
            fn read(from: &mut &[u8]) -> Self { ($($type::read(from),)*) }
            fn write(&self, out: &mut Vec<u8>) { $(self.$index.write(out);)* }
        }
    };
}
tuple!();
tuple!(A 0, B 1);

impl<T: Value> Value for Vec<T> {
    fn read(from: &mut &[u8]) -> Self {
        (0..read_length(from)).map(|_| T::read(from)).collect()
    }
    fn write(&self, out: &mut Vec<u8>) {
        write_length(self.len(), out);
        self.iter().for_each(|item| item.write(out));
    }
}

impl<K: Value + Ord, V: Value> Value for BTreeMap<K, V> {
    fn read(from: &mut &[u8]) -> Self {
        let mut map = Self::new();
        map.extend(Vec::<(K, V)>::read(from));
        map
    }
    fn write(&self, out: &mut Vec<u8>) {
        write_length(self.len(), out);
        for (key, value) in self {
            key.write(out);
            value.write(out);
        }
    }
}

fn header<T: Value>() -> Vec<u8> {
    let mut out = b"DIDL\0\0".to_vec();
    T::types(&mut out);
    out[5] = out.len() as u8 - 6;
    out
}

fn encode<T: Value>(value: T) -> Vec<u8> {
    let mut out = header::<T>();
    value.write(&mut out);
    out
}

/// Decodes the argument of a method, or the reply in a callback.
pub fn args<T: Value>() -> T {
    let mut bytes = vec![0; unsafe { msg_arg_data_size() }];
    unsafe { msg_arg_data_copy(bytes.as_mut_ptr(), 0, bytes.len()) }
    let header = header::<T>();
    require(bytes.starts_with(&header), "invalid argument");
    T::read(&mut &bytes[header.len()..])
}

pub fn reply<T: Value>(value: T) {
    let bytes = encode(value);
    unsafe {
        msg_reply_data_append(bytes.as_ptr(), bytes.len());
        msg_reply();
    }
}

/// The continuations of a call. Each gets `env`.
pub struct Then {
    pub env: u32,
    pub replied: Callback,
    pub rejected: Callback,
    pub cleanup: Option<Callback>,
}

/// Calls another canister. Traps if the call cannot be sent.
pub fn call<T: Value>(to: &Principal, method: &str, arg: T, then: Then) {
    let (bytes, env) = (encode(arg), then.env);
    unsafe {
        call_new(to.0.as_ptr(), to.0.len(), method.as_ptr(), method.len(), then.replied, env, then.rejected, env);
        if let Some(cleanup) = then.cleanup {
            call_on_cleanup(cleanup, env);
        }
        call_data_append(bytes.as_ptr(), bytes.len());
        require(call_perform() == 0, "the call cannot be sent");
    }
}

pub const PAGE: usize = 65536;

/// Grows stable memory to at least this many pages.
pub fn reserve(pages: usize) {
    unsafe { require(stable_grow(pages.saturating_sub(stable_size())) >= 0, "stable memory is full") }
}

pub fn save(bytes: &[u8]) {
    unsafe { stable_write(0, bytes.as_ptr(), bytes.len()) }
}

pub fn load() -> Vec<u8> {
    let mut bytes = vec![0; unsafe { stable_size() } * PAGE];
    unsafe { stable_read(bytes.as_mut_ptr(), 0, bytes.len()) }
    bytes
}

/// Embeds the Candid interface.
macro_rules! service {
    ($did:literal) => {
        #[link_section = "icp:public candid:service"]
        pub static SERVICE: [u8; $did.len()] = *$did;
    };
}

/// Defines `State`, its accessor `state()`, and upgrade hooks that keep it. `pages` maps the size of the saved state
/// to the pages that are reserved for it.
macro_rules! state {
    ({ $($field:ident: $type:ty,)* }) => {
        state!({ $($field: $type,)* }, pages: |size| size / PAGE + 1);
    };
    ({ $($field:ident: $type:ty,)* }, pages: $pages:expr) => {
        #[derive(Default)]
        struct State { $($field: $type,)* }

        fn state() -> &'static mut State {
            static mut STATE: Option<State> = None;
            unsafe { STATE.get_or_insert_with(State::default) }
        }

        #[export_name = "canister_pre_upgrade"]
        extern "C" fn pre_upgrade() {
            let mut bytes = Vec::new();
            $(state().$field.write(&mut bytes);)*
            let pages: fn(usize) -> usize = $pages;
            reserve(pages(bytes.len()));
            save(&bytes);
        }

        #[export_name = "canister_post_upgrade"]
        extern "C" fn post_upgrade() {
            let bytes = load();
            let from = &mut &bytes[..];
            *state() = State { $($field: Value::read(from),)* };
        }
    };
}
