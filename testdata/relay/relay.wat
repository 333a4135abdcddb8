;; relay passes its argument to the management canister's method of the same name, and answers as that does.
;;
;;   canister_query constant             a transform that returns status 200 without headers and body
;;   canister_query echo                 a transform that replies its caller's length in a byte, and its argument
;;   canister_query trap                 a transform that traps
;;   canister_query invariant_no_reject  true until a call is rejected
(module
  (import "ic0" "msg_arg_data_size" (func $arg_size (result i32)))
  (import "ic0" "msg_arg_data_copy" (func $arg_copy (param i32 i32 i32)))
  (import "ic0" "msg_caller_size" (func $caller_size (result i32)))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "msg_reject" (func $reject (param i32 i32)))
  (import "ic0" "msg_reject_code" (func $code (result i32)))
  (import "ic0" "msg_reject_msg_size" (func $why_size (result i32)))
  (import "ic0" "msg_reject_msg_copy" (func $why_copy (param i32 i32 i32)))
  (import "ic0" "call_new" (func $new (param i32 i32 i32 i32 i32 i32 i32 i32)))
  (import "ic0" "call_data_append" (func $data (param i32 i32)))
  (import "ic0" "call_perform" (func $perform (result i32)))
  (memory 1)
  (table funcref (elem $replied $rejected))
  (data (i32.const 0) "\01")
  (data (i32.const 32) "http_request")
  (data (i32.const 64) "ecdsa_public_key")
  (data (i32.const 96) "sign_with_ecdsa")
  (data (i32.const 128) "schnorr_public_key")
  (data (i32.const 160) "sign_with_schnorr")
  (data (i32.const 256) "DIDL\04\6c\03\b2\ce\ef\2f\7d\a2\f5\ed\88\04\01\c6\a4\a1\98\06\02\6d\7b\6d\03"
    "\6c\02\f1\fe\e1\8d\03\71\cb\e4\fd\c7\04\71\01\00\c8\01\00\00")

  ;; $load copies the argument to address 1024, and returns its size.
  (func $load (result i32)
    (local $missing i32)
    (local.set $missing (i32.sub (i32.shr_u (i32.add (call $arg_size) (i32.const 66560)) (i32.const 16)) (memory.size)))
    (if (i32.gt_s (local.get $missing) (i32.const 0)) (then (drop (memory.grow (local.get $missing)))))
    (call $arg_copy (i32.const 1024) (i32.const 0) (call $arg_size))
    (call $arg_size))
  (func $call (param $name i32) (param $length i32)
    (call $new (i32.const 0) (i32.const 0) (local.get $name) (local.get $length)
      (i32.const 0) (i32.const 0) (i32.const 1) (i32.const 0))
    (call $data (i32.const 1024) (call $load))
    (if (call $perform) (then unreachable)))
  (func $replied (param i32)
    (call $append (i32.const 1024) (call $load))
    (call $reply))
  ;; The reject's text begins with its code and a space.
  (func $rejected (param i32)
    (i32.store8 (i32.const 0) (i32.const 0))
    (i32.store16 (i32.const 1022) (i32.add (i32.const 0x2030) (call $code)))
    (call $why_copy (i32.const 1024) (i32.const 0) (call $why_size))
    (call $reject (i32.const 1022) (i32.add (i32.const 2) (call $why_size))))

  (func (export "canister_update http_request") (call $call (i32.const 32) (i32.const 12)))
  (func (export "canister_update ecdsa_public_key") (call $call (i32.const 64) (i32.const 16)))
  (func (export "canister_update sign_with_ecdsa") (call $call (i32.const 96) (i32.const 15)))
  (func (export "canister_update schnorr_public_key") (call $call (i32.const 128) (i32.const 18)))
  (func (export "canister_update sign_with_schnorr") (call $call (i32.const 160) (i32.const 17)))
  (func (export "canister_query constant") (call $append (i32.const 256) (i32.const 48)) (call $reply))
  (func (export "canister_query echo")
    (i32.store8 (i32.const 1023) (call $caller_size))
    (call $append (i32.const 1023) (i32.add (i32.const 1) (call $load)))
    (call $reply))
  (func (export "canister_query trap") unreachable)
  (func (export "canister_query invariant_no_reject") (call $append (i32.const 0) (i32.const 1)) (call $reply)))
