;; Moves cycles in every way that a canister can. The argument of each method only seeds its choices.
;;
;;   pay    calls take of canister 1, 2, 3 or 4 with cycles, sometimes with a deadline; the callback may trap
;;   take   accepts some of the cycles; then replies, rejects, traps, burns some, or pays in turn
;;   spawn  creates a canister with cycles, deposits more, stops it and deletes it
;;   balance (a query) replies the balance: 16 bytes, little endian
(module
  (import "ic0" "msg_arg_data_size" (func $arg_size (result i32)))
  (import "ic0" "msg_arg_data_copy" (func $arg_copy (param i32 i32 i32)))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "msg_reject" (func $reject (param i32 i32)))
  (import "ic0" "call_new" (func $call_new (param i32 i32 i32 i32 i32 i32 i32 i32)))
  (import "ic0" "call_data_append" (func $call_append (param i32 i32)))
  (import "ic0" "call_on_cleanup" (func $on_cleanup (param i32 i32)))
  (import "ic0" "call_with_best_effort_response" (func $deadline (param i32)))
  (import "ic0" "call_cycles_add128" (func $attach (param i64 i64)))
  (import "ic0" "call_perform" (func $perform (result i32)))
  (import "ic0" "msg_cycles_accept128" (func $accept (param i64 i64 i32)))
  (import "ic0" "cycles_burn128" (func $burn (param i64 i64 i32)))
  (import "ic0" "canister_cycle_balance128" (func $balance (param i32)))
  (memory 1)
  (table 3 funcref)
  (elem (i32.const 0) $answer $cleanup $next_step)

  ;; 0: an amount. 16: a seed. 256: the argument. 1024: 1024 slots of 32 bytes, each for the reply of a creation.
  (data (i32.const 32) "\00\00\00\00\00\00\00\01\01\01") ;; a canister's principal
  (data (i32.const 48) "take")
  (data (i32.const 56) "DIDL\01\6c\00\01\00") ;; (record {})
  (data (i32.const 72) "provisional_create_canister_with_cycles") ;; with create_canister at 84
  (data (i32.const 128) "\0edeposit_cycles\00\0dstop_canister\00\00\0fdelete_canister") ;; the steps, 16 bytes each
  (global $random (mut i64) (i64.const 0))
  (global $spawned (mut i32) (i32.const 0))
  (global $id_size (mut i32) (i32.const 0)) ;; of the reply of a creation

  ;; A number below $n.
  (func $below (param $n i32) (result i32)
    (global.set $random (i64.add (i64.mul (global.get $random) (i64.const 6364136223846793005)) (i64.const 1442695040888963407)))
    (i32.rem_u (i32.wrap_i64 (i64.shr_u (global.get $random) (i64.const 33))) (local.get $n)))

  (func $amount (result i64) (i64.extend_i32_u (call $below (i32.const 1000000))))

  (func $seed
    (local $left i32)
    (local.set $left (select (call $arg_size) (i32.const 256) (i32.lt_u (call $arg_size) (i32.const 256))))
    (call $arg_copy (i32.const 256) (i32.const 0) (local.get $left))
    (block $done (loop $next
      (br_if $done (i32.eqz (local.get $left)))
      (local.set $left (i32.sub (local.get $left) (i32.const 1)))
      (global.set $random (i64.xor (global.get $random) (i64.load8_u offset=256 (local.get $left))))
      (drop (call $below (i32.const 1)))
      (br $next))))

  ;; The callback of a payment. It traps if $env is 0.
  (func $answer (param $env i32)
    (call $accept (i64.const 0) (i64.const 7) (i32.const 0))
    (if (i32.eqz (local.get $env)) (then unreachable))
    (call $reply))

  (func $cleanup (param i32) (call $burn (i64.const 0) (i64.const 1) (i32.const 0)))

  (func $pay
    (i32.store8 (i32.const 39) (i32.add (i32.const 1) (call $below (i32.const 4))))
    (call $call_new (i32.const 32) (i32.const 10) (i32.const 48) (i32.const 4)
      (i32.const 0) (call $below (i32.const 8)) (i32.const 0) (call $below (i32.const 8)))
    (call $on_cleanup (i32.const 1) (i32.const 0))
    (call $attach (i64.const 0) (call $amount))
    (if (i32.eqz (call $below (i32.const 3))) (then (call $deadline (i32.const 1))))
    (i64.store (i32.const 16) (global.get $random))
    (call $call_append (i32.const 16) (i32.const 8))
    (drop (call $perform)))

  (func (export "canister_update pay") (call $seed) (call $pay))

  (func (export "canister_update take")
    (call $seed)
    (call $accept (i64.const 0) (call $amount) (i32.const 0))
    (block $reply (block $burn (block $trap (block $reject (block $pay
      (br_table $pay $pay $reject $trap $burn $reply (call $below (i32.const 8))))
      (return (call $pay)))
      (return (call $reject (i32.const 48) (i32.const 4))))
      unreachable)
      (call $burn (i64.const 0) (call $amount) (i32.const 0)))
    (call $reply))

  ;; Calls a method of the management canister with cycles. $env is the address of a slot plus the next step.
  (func $manage (param $name i32) (param $size i32) (param $env i32)
    (call $call_new (i32.const 0) (i32.const 0) (local.get $name) (local.get $size)
      (i32.const 2) (local.get $env) (i32.const 0) (i32.const 1))
    (call $attach (i64.const 0) (call $amount)))

  (func (export "canister_update spawn")
    (local $slot i32)
    (call $seed)
    (global.set $spawned (i32.and (i32.add (global.get $spawned) (i32.const 1)) (i32.const 1023)))
    (local.set $slot (i32.add (i32.const 1024) (i32.shl (global.get $spawned) (i32.const 5))))
    (if (call $below (i32.const 2))
      (then (call $manage (i32.const 84) (i32.const 15) (local.get $slot)))
      (else (call $manage (i32.const 72) (i32.const 39) (local.get $slot))))
    (call $call_append (i32.const 56) (i32.const 9))
    (drop (call $perform)))

  ;; The reply of a creation, (record { canister_id }), is also the argument of each later step.
  (func $next_step (param $env i32)
    (local $slot i32) (local $step i32) (local $name i32)
    (local.set $slot (i32.and (local.get $env) (i32.const -32)))
    (local.set $step (i32.and (local.get $env) (i32.const 31)))
    (if (i32.eq (local.get $step) (i32.const 3)) (then (return (call $reply))))
    (if (i32.eqz (local.get $step)) (then
      (global.set $id_size (call $arg_size))
      (call $arg_copy (local.get $slot) (i32.const 0) (call $arg_size))))
    (local.set $name (i32.add (i32.const 128) (i32.shl (local.get $step) (i32.const 4))))
    (call $manage (i32.add (local.get $name) (i32.const 1)) (i32.load8_u (local.get $name)) (i32.add (local.get $env) (i32.const 1)))
    (call $call_append (local.get $slot) (global.get $id_size))
    (drop (call $perform)))

  (func (export "canister_query balance")
    (call $balance (i32.const 0))
    (call $append (i32.const 0) (i32.const 16))
    (call $reply)))
