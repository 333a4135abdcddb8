;; failing: a canister that fails in many ways, for the tests of reject texts. Arguments and replies are bytes.
;;
;;   query explicit, refuse    trap and reject with the argument as the text
;;   query unreachable, divide, overflow, heap, stable, recurse, spin, mode, twice, mute
;;   update relay              calls a canister, and replies the reject's code as a digit and its text. The argument is
;;                             a principal and a method, each after a byte with its length, and then the call's argument
;;   composite query gather    does the same
;;   update arm                makes canister_pre_upgrade trap
;;   canister_init and canister_post_upgrade trap with their argument, unless it is empty
;;   canister_inspect_message  refuses the methods that begin with X, and traps for those that begin with Y
(module
  (import "ic0" "trap" (func $trap (param i32 i32)))
  (import "ic0" "msg_arg_data_size" (func $arg_size (result i32)))
  (import "ic0" "msg_arg_data_copy" (func $arg_copy (param i32 i32 i32)))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "msg_reject" (func $reject (param i32 i32)))
  (import "ic0" "msg_reject_code" (func $reject_code (result i32)))
  (import "ic0" "msg_reject_msg_size" (func $text_size (result i32)))
  (import "ic0" "msg_reject_msg_copy" (func $text_copy (param i32 i32 i32)))
  (import "ic0" "msg_method_name_copy" (func $method_copy (param i32 i32 i32)))
  (import "ic0" "accept_message" (func $accept))
  (import "ic0" "stable64_read" (func $stable_read (param i64 i64 i64)))
  (import "ic0" "call_new" (func $call_new (param i32 i32 i32 i32 i32 i32 i32 i32)))
  (import "ic0" "call_data_append" (func $call_append (param i32 i32)))
  (import "ic0" "call_perform" (func $call_perform (result i32)))

  ;; 0: zero. 8: armed. 1024: scratch.
  (memory 1)
  (data (i32.const 16) "armed")
  (table 1 funcref)
  (elem (i32.const 0) $report)

  (func $argument (result i32 i32)
    (call $arg_copy (i32.const 1024) (i32.const 0) (call $arg_size))
    (i32.const 1024) (call $arg_size))
  (func $explicit (export "canister_query explicit") (call $trap (call $argument)))
  (func (export "canister_query refuse") (call $reject (call $argument)))
  (func (export "canister_query unreachable") unreachable)
  (func (export "canister_query divide") (drop (i32.div_u (i32.const 1) (i32.load (i32.const 0)))))
  (func (export "canister_query overflow") (drop (i32.div_s (i32.const 0x80000000) (i32.const -1))))
  (func (export "canister_query heap") (i32.store (i32.const 65536) (i32.const 1)))
  (func (export "canister_query stable") (call $stable_read (i64.const 0) (i64.const 0) (i64.const 1)))
  (func $recurse (export "canister_query recurse") (call $recurse))
  (func (export "canister_query spin") (loop $again (br $again)))
  (func (export "canister_query mode") (drop (call $call_perform)))
  (func (export "canister_query twice") (call $reply) (call $reply))
  (func (export "canister_query mute"))

  (func $relay (export "canister_update relay") (export "canister_composite_query gather")
    (local $method i32) (local $rest i32)
    (drop (drop (call $argument)))
    (local.set $method (i32.add (i32.const 1026) (i32.load8_u (i32.const 1024))))
    (local.set $rest (i32.add (local.get $method) (i32.load8_u (i32.sub (local.get $method) (i32.const 1)))))
    (call $call_new (i32.const 1025) (i32.load8_u (i32.const 1024))
      (local.get $method) (i32.sub (local.get $rest) (local.get $method))
      (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0))
    (call $call_append (local.get $rest) (i32.sub (i32.add (i32.const 1024) (call $arg_size)) (local.get $rest)))
    (drop (call $call_perform)))
  (func $report (param i32)
    (i32.store8 (i32.const 1024) (i32.add (i32.const 48) (call $reject_code)))
    (call $text_copy (i32.const 1025) (i32.const 0) (call $text_size))
    (call $append (i32.const 1024) (i32.add (i32.const 1) (call $text_size)))
    (call $reply))

  (func (export "canister_init") (export "canister_post_upgrade") (if (call $arg_size) (then (call $explicit))))
  (func (export "canister_update arm") (i32.store8 (i32.const 8) (i32.const 1)) (call $reply))
  (func (export "canister_pre_upgrade")
    (if (i32.load8_u (i32.const 8)) (then (call $trap (i32.const 16) (i32.const 5)))))
  (func (export "canister_inspect_message")
    (call $method_copy (i32.const 32) (i32.const 0) (i32.const 1))
    (if (i32.eq (i32.load8_u (i32.const 32)) (i32.const 0x59)) (then (call $explicit)))
    (if (i32.ne (i32.load8_u (i32.const 32)) (i32.const 0x58)) (then (call $accept)))))
