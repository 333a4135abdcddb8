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

// The part of the System API that this canister uses.
@external("ic0", "msg_arg_data_size") declare function msgArgDataSize(): i32;
@external("ic0", "msg_arg_data_copy") declare function msgArgDataCopy(to: usize, offset: i32, size: i32): void;
@external("ic0", "msg_reply_data_append") declare function msgReplyDataAppend(from: usize, size: i32): void;
@external("ic0", "msg_reply") declare function msgReply(): void;
@external("ic0", "msg_reject") declare function msgReject(text: usize, size: i32): void;
@external("ic0", "stable_size") declare function stableSize(): i32;
@external("ic0", "stable_grow") declare function stableGrow(pages: i32): i32;
@external("ic0", "stable_write") declare function stableWrite(offset: i32, from: usize, size: i32): void;
@external("ic0", "stable_read") declare function stableRead(to: usize, offset: i32, size: i32): void;

let count: i64 = 0;
let added: i64 = 0;
let subtracted: i64 = 0;

export function canister_update_add(): void {
  const n = amount();
  if (n < 0) return;
  console.log(`adding ${n}`);
  count += n;
  added += n;
  reply(count);
}

export function canister_update_subtract(): void {
  const n = amount();
  if (n < 0) return;
  if (n > count) throw new Error("the count cannot go below zero");
  count -= n;
  subtracted += n;
  reply(count);
}

export function canister_query_get(): void {
  reply(count);
}

// A property: cluster fuzz, run and chaos fail if a query named invariant_* does not reply true, the byte 1.
export function canister_query_invariant_count_adds_up(): void {
  const holds = memory.data(1);
  store<bool>(holds, count + subtracted == added);
  msgReplyDataAppend(holds, 1);
  msgReply();
}

// An upgrade keeps stable memory only.
const saved = memory.data(24);

export function canister_pre_upgrade(): void {
  if (stableSize() == 0) stableGrow(1);
  store<i64>(saved, count);
  store<i64>(saved, added, 8);
  store<i64>(saved, subtracted, 16);
  stableWrite(0, saved, 24);
}

export function canister_post_upgrade(): void {
  stableRead(saved, 0, 24);
  count = load<i64>(saved);
  added = load<i64>(saved, 8);
  subtracted = load<i64>(saved, 16);
}

// Reads the argument as a decimal number. Rejects the message and returns -1 if it is none.
function amount(): i64 {
  const bytes = new ArrayBuffer(msgArgDataSize());
  msgArgDataCopy(changetype<usize>(bytes), 0, bytes.byteLength);
  const text = String.UTF8.decode(bytes);
  const n = u32.parse(text, 10);
  if (n.toString() == text) return n;
  const reason = String.UTF8.encode("expected a number from 0 to 4294967295");
  msgReject(changetype<usize>(reason), reason.byteLength);
  return -1;
}

function reply(n: i64): void {
  const bytes = String.UTF8.encode(n.toString());
  msgReplyDataAppend(changetype<usize>(bytes), bytes.byteLength);
  msgReply();
}
