;; The operator's canister (operator.go). Its state is three counts: one in its memory, one in its stable memory, and
;; the times that its timer has fired. A reply is four 64-bit words: these counts, and the time.
(module
  (import "ic0" "msg_arg_data_copy" (func $arg_copy (param i32 i32 i32)))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "msg_reject" (func $reject (param i32 i32)))
  (import "ic0" "time" (func $time (result i64)))
  (import "ic0" "global_timer_set" (func $timer_set (param i64) (result i64)))
  (import "ic0" "canister_self_size" (func $self_size (result i32)))
  (import "ic0" "canister_self_copy" (func $self_copy (param i32 i32 i32)))
  (import "ic0" "call_new" (func $call_new (param i32 i32 i32 i32 i32 i32 i32 i32)))
  (import "ic0" "call_perform" (func $call_perform (result i32)))
  (import "ic0" "stable64_grow" (func $stable_grow (param i64) (result i64)))
  (import "ic0" "stable64_write" (func $stable_write (param i64 i64 i64)))
  (import "ic0" "stable64_read" (func $stable_read (param i64 i64 i64)))

  ;; Addresses 0 to 31: a reply. 32: the argument. 64: the canister's principal. 128: a method's name.
  (memory 1)
  (data (i32.const 128) "add")
  (table 1 funcref)
  (elem (i32.const 0) $callback)

  (func $increment (param $at i32) (i64.store (local.get $at) (i64.add (i64.load (local.get $at)) (i64.const 1))))
  (func $load (call $stable_read (i64.const 8) (i64.const 0) (i64.const 8)))

  ;; Adds one to the first two counts. Every update begins with it.
  (func $add
    (call $load)
    (call $increment (i32.const 0))
    (call $increment (i32.const 8))
    (call $stable_write (i64.const 0) (i64.const 8) (i64.const 8)))

  (func $answer
    (call $load)
    (i64.store (i32.const 24) (call $time))
    (call $append (i32.const 0) (i32.const 32))
    (call $reply))

  (func $callback (param i32) (call $add) (call $answer))

  (func (export "canister_init") (drop (call $stable_grow (i64.const 1))))
  (func (export "canister_global_timer") (call $increment (i32.const 16)))
  (func (export "canister_query get") (call $answer))
  (func (export "canister_update add") (call $add) (call $answer))
  (func (export "canister_update reject") (call $add) (call $reject (i32.const 0) (i32.const 0)))
  (func (export "canister_update ignore") (call $add))
  (func (export "canister_update trap") (call $add) unreachable)

  ;; Guards upgrades. It is false once an upgrade has replaced the memory. Its write must be discarded.
  (func (export "canister_query counts_agree")
    (call $add)
    (i32.store (i32.const 32) (i64.eq (i64.load (i32.const 0)) (i64.load (i32.const 8))))
    (call $append (i32.const 32) (i32.const 1))
    (call $reply))

  ;; Sets the timer to the time plus the argument.
  (func (export "canister_update arm")
    (call $add)
    (call $arg_copy (i32.const 32) (i32.const 0) (i32.const 8))
    (drop (call $timer_set (i64.add (call $time) (i64.load (i32.const 32)))))
    (call $answer))

  ;; Calls its own method "add", and replies from the callback.
  (func (export "canister_update call")
    (call $add)
    (call $self_copy (i32.const 64) (i32.const 0) (call $self_size))
    (call $call_new (i32.const 64) (call $self_size) (i32.const 128) (i32.const 3)
      (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0))
    (drop (call $call_perform))))
