;; idle has an invariant that is false from the first increment that comes a minute or more after the one before.
(module
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "time" (func $time (result i64)))
  (memory 1)
  (data (i32.const 0) "DIDL\00\01\7e\01") ;; true, in Candid
  (global $last (mut i64) (i64.const 0))
  (func (export "canister_init") (global.set $last (call $time)))
  (func (export "canister_update increment")
    (if (i64.ge_u (i64.sub (call $time) (global.get $last)) (i64.const 60_000_000_000))
      (then (i32.store8 (i32.const 7) (i32.const 0))))
    (global.set $last (call $time))
    (call $reply))
  (func (export "canister_query invariant_busy") (call $append (i32.const 0) (i32.const 8)) (call $reply)))
