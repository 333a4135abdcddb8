;; probe: a canister for the tests of the Internet Computer's HTTP interface. Replies are bytes, not Candid.
;;
;;   update increment    adds one, certifies the count, and replies it as 8 bytes, little endian
;;   update later        does the same in the callback of a call
;;   update wait         calls raw_rand until release has run, and then replies the count
;;   update release      ends the waiting
;;   update say          prints its argument
;;   update fail         traps
;;   update refuse       rejects with a text like the state machine's own
;;   update mute         does not reply
;;   update hidden       is refused by canister_inspect_message
;;   query  count, whoami, controller ("1" or "0"), certificate
;;   http_request        asks for an update, whose page is "1" or "0" as for controller
(module
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "msg_reject" (func $reject (param i32 i32)))
  (import "ic0" "msg_arg_data_size" (func $arg_size (result i32)))
  (import "ic0" "msg_arg_data_copy" (func $arg_copy (param i32 i32 i32)))
  (import "ic0" "msg_caller_size" (func $caller_size (result i32)))
  (import "ic0" "msg_caller_copy" (func $caller_copy (param i32 i32 i32)))
  (import "ic0" "msg_method_name_copy" (func $method_copy (param i32 i32 i32)))
  (import "ic0" "accept_message" (func $accept))
  (import "ic0" "is_controller" (func $is_controller (param i32 i32) (result i32)))
  (import "ic0" "certified_data_set" (func $certify (param i32 i32)))
  (import "ic0" "data_certificate_size" (func $certificate_size (result i32)))
  (import "ic0" "data_certificate_copy" (func $certificate_copy (param i32 i32 i32)))
  (import "ic0" "debug_print" (func $print (param i32 i32)))
  (import "ic0" "call_new" (func $call_new (param i32 i32 i32 i32 i32 i32 i32 i32)))
  (import "ic0" "call_perform" (func $call_perform (result i32)))

  (@custom "icp:public greeting" "hello")
  (@custom "icp:private secret" "hush")

  ;; 0: the count. 8: released. 1024: scratch.
  (memory 1)
  (data (i32.const 16) "raw_rand")
  (data (i32.const 32) "canister is stopped")
  ;; record { body = blob "?"; headers = vec {}; upgrade = opt true; status_code = 200 }, with the body at 168
  (data (i32.const 128) "\44\49\44\4c\04\6d\7b\6d\7f\6e\7e\6c\04\a2\f5\ed\88\04\00\c6\a4"
    "\a1\98\06\01\9c\e9\c6\99\06\02\9a\a1\b2\f9\0c\7a\01\03\01\3f\00\01\01\c8\00")
  (table 2 funcref)
  (elem (i32.const 0) $incremented $woken)

  (func $answer (param $at i32) (param $size i32) (call $append (local.get $at) (local.get $size)) (call $reply))
  (func $count (export "canister_query count") (call $answer (i32.const 0) (i32.const 8)))
  (func $increment (export "canister_update increment")
    (i64.store (i32.const 0) (i64.add (i64.load (i32.const 0)) (i64.const 1)))
    (call $certify (i32.const 0) (i32.const 8))
    (call $count))

  (func $yield (param $callback i32)
    (call $call_new (i32.const 0) (i32.const 0) (i32.const 16) (i32.const 8)
      (local.get $callback) (i32.const 0) (local.get $callback) (i32.const 0))
    (drop (call $call_perform)))
  (func $incremented (param i32) (call $increment))
  (func $woken (param i32) (if (i32.load8_u (i32.const 8)) (then (call $count)) (else (call $yield (i32.const 1)))))
  (func (export "canister_update later") (call $yield (i32.const 0)))
  (func (export "canister_update wait") (call $yield (i32.const 1)))
  (func (export "canister_update release") (i32.store8 (i32.const 8) (i32.const 1)) (call $reply))

  (func (export "canister_update say")
    (call $arg_copy (i32.const 1024) (i32.const 0) (call $arg_size))
    (call $print (i32.const 1024) (call $arg_size))
    (call $reply))
  (func (export "canister_update fail") unreachable)
  (func (export "canister_update refuse") (call $reject (i32.const 32) (i32.const 19)))
  (func (export "canister_update mute"))
  (func (export "canister_update hidden") (call $reply))
  (func (export "canister_inspect_message")
    (call $method_copy (i32.const 1024) (i32.const 0) (i32.const 2))
    (if (i32.ne (i32.load16_u (i32.const 1024)) (i32.const 0x6968)) (then (call $accept)))) ;; "hi"

  (func $caller (result i32) (call $caller_copy (i32.const 1024) (i32.const 0) (call $caller_size)) (call $caller_size))
  (func $digit (result i32) (i32.add (i32.const 48) (call $is_controller (i32.const 1024) (call $caller))))
  (func (export "canister_query whoami") (call $answer (i32.const 1024) (call $caller)))
  (func (export "canister_query controller")
    (i32.store8 (i32.const 1024) (call $digit))
    (call $answer (i32.const 1024) (i32.const 1)))
  (func (export "canister_query certificate")
    (call $certificate_copy (i32.const 1024) (i32.const 0) (call $certificate_size))
    (call $answer (i32.const 1024) (call $certificate_size)))

  (func $page (export "canister_query http_request") (call $answer (i32.const 128) (i32.const 46)))
  (func (export "canister_update http_request_update") (i32.store8 (i32.const 168) (call $digit)) (call $page)))
