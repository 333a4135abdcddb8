;; sleeper sleeps for an hour when it is installed and in pause. now and peek return its clock as 8 bytes.
(module
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (import "wasi_snapshot_preview1" "clock_time_get" (func $clock (param i32 i64 i32) (result i32)))
  (import "wasi_snapshot_preview1" "poll_oneoff" (func $poll (param i32 i32 i32 i32) (result i32)))
  (memory (export "memory") 1)
  (func $sleep
    (i64.store (i32.const 24) (i64.const 3_600_000_000_000))
    (drop (call $poll (i32.const 0) (i32.const 64) (i32.const 1) (i32.const 96))))
  (func $now
    (drop (call $clock (i32.const 0) (i64.const 0) (i32.const 128)))
    (call $append (i32.const 128) (i32.const 8))
    (call $reply))
  (func (export "canister_init") (call $sleep))
  (func (export "canister_update pause") (call $sleep) (call $reply))
  (func (export "canister_update now") (call $now))
  (func (export "canister_query peek") (call $now)))
