;; Runs its argument as a script. An instruction is four 32-bit words: an operation and a, b, c.
;; The reply is what the script has read, and then memory.size. Page 0 is scratch space, and zero between messages.
(module
  (import "ic0" "msg_arg_data_size" (func $size (result i32)))
  (import "ic0" "msg_arg_data_copy" (func $copy (param i32 i32 i32)))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (memory 150)
  (func $script (local $at i32) (local $a i32) (local $b i32)
    (loop $next
      (if (i32.lt_u (local.get $at) (call $size)) (then
        (call $copy (i32.const 0) (local.get $at) (i32.const 16))
        (local.set $at (i32.add (local.get $at) (i32.const 16)))
        (local.set $a (i32.load (i32.const 4)))
        (local.set $b (i32.load (i32.const 8)))
        (block $load (block $read (block $grow (block $fill
          (br_table $fill $grow $read $load (i32.load (i32.const 0))))
          (memory.fill (local.get $a) (i32.load (i32.const 12)) (local.get $b)) (br $next))
          (drop (memory.grow (local.get $a))) (br $next))
          (call $append (local.get $a) (local.get $b)) (br $next))
        (i32.store (i32.const 0) (i32.load8_u (local.get $a))) (br $next))))
    (memory.fill (i32.const 0) (i32.const 0) (i32.const 16)))
  (func $run
    (call $script)
    (i32.store (i32.const 0) (memory.size))
    (call $append (i32.const 0) (i32.const 4))
    (i32.store (i32.const 0) (i32.const 0))
    (call $reply))
  (func (export "canister_pre_upgrade")
    (i32.store8 (i32.shl (memory.grow (i32.const 1)) (i32.const 16)) (i32.const 9)))
  (export "canister_init" (func $script))
  (export "canister_post_upgrade" (func $script))
  (export "canister_update run" (func $run))
  (export "canister_query try" (func $run)))
