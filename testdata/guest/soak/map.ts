// The program of map.mo. An upgrade moves the map through stable memory.

@external("ic0", "msg_arg_data_copy") declare function msgArgDataCopy(to: usize, offset: i32, size: i32): void;
@external("ic0", "msg_reply_data_append") declare function msgReplyDataAppend(from: usize, size: i32): void;
@external("ic0", "msg_reply") declare function msgReply(): void;
@external("ic0", "stable_grow") declare function stableGrow(pages: i32): i32;
@external("ic0", "stable_write") declare function stableWrite(offset: i32, from: usize, size: i32): void;
@external("ic0", "stable_read") declare function stableRead(to: usize, offset: i32, size: i32): void;

const VALUE: i32 = 256;
const RECORD: i32 = 4 + VALUE;
const word: usize = memory.data(4);
const replyHeader: usize = memory.data<u8>([0x44, 0x49, 0x44, 0x4c, 0, 1, 0x79]);

const map = new Map<u32, StaticArray<u8>>();
let puts: u32 = 0;

// Reads one of the Candid arguments (nat32, nat32).
function argument(i: i32): u32 {
  msgArgDataCopy(word, 8 + 4 * i, 4);
  return load<u32>(word);
}

function reply(n: u32): void {
  store<u32>(word, n);
  msgReplyDataAppend(replyHeader, 7);
  msgReplyDataAppend(word, 4);
  msgReply();
}

export function canister_update_put(): void {
  const value = new StaticArray<u8>(VALUE);
  for (let i = 0, x = argument(1); i < VALUE; i++) {
    x = x * 1664525 + 1013904223;
    value[i] = <u8>(x >> 24);
  }
  map.set(argument(0), value);
  reply(++puts);
}

export function canister_query_sum(): void {
  let total: u32 = 0;
  for (let key = argument(0), end = key + argument(1); key < end; key++) {
    if (!map.has(key)) continue;
    const value = map.get(key);
    for (let i = 0; i < VALUE; i++) total = total * 31 + value[i];
  }
  reply(total);
}

function write(offset: i32, n: u32): void {
  store<u32>(word, n);
  stableWrite(offset, word, 4);
}

function read(offset: i32): u32 {
  stableRead(word, offset, 4);
  return load<u32>(word);
}

export function canister_pre_upgrade(): void {
  const keys = map.keys();
  stableGrow((8 + keys.length * RECORD) / 65536 + 1);
  write(0, puts);
  write(4, keys.length);
  for (let i = 0; i < keys.length; i++) {
    write(8 + i * RECORD, keys[i]);
    stableWrite(12 + i * RECORD, changetype<usize>(map.get(keys[i])), VALUE);
  }
}

export function canister_post_upgrade(): void {
  puts = read(0);
  for (let i = 0, n = <i32>read(4); i < n; i++) {
    const value = new StaticArray<u8>(VALUE);
    stableRead(changetype<usize>(value), 12 + i * RECORD, VALUE);
    map.set(read(8 + i * RECORD), value);
  }
}
