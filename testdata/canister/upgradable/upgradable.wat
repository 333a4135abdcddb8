;; upgradable: a counter that keeps its count over an upgrade.
;;
;;   canister_update increment   adds one; replies the new count in decimal
;;   canister_query  get         replies the count
;;
;; An upgrade discards the heap and keeps stable memory, so the two hooks copy the count there and back.
(module
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "stable64_size" (func $stable_size (result i64)))
  (import "ic0" "stable64_grow" (func $stable_grow (param i64) (result i64)))
  (import "ic0" "stable64_write" (func $stable_write (param i64 i64 i64)))
  (import "ic0" "stable64_read" (func $stable_read (param i64 i64 i64)))

  ;; Address 0: the count, 8 bytes. Addresses 64 to 83: room for the digits of a reply.
  (memory 1)

  (func (export "canister_update increment")
    (i64.store (i32.const 0) (i64.add (i64.load (i32.const 0)) (i64.const 1)))
    (call $answer (i64.load (i32.const 0))))

  (func (export "canister_query get")
    (call $answer (i64.load (i32.const 0))))

  (func (export "canister_pre_upgrade")
    (if (i64.eqz (call $stable_size))
      (then (drop (call $stable_grow (i64.const 1)))))
    (call $stable_write (i64.const 0) (i64.const 0) (i64.const 8)))

  ;; Stable memory is empty if the old module saved nothing.
  (func (export "canister_post_upgrade")
    (if (i64.ne (call $stable_size) (i64.const 0))
      (then (call $stable_read (i64.const 0) (i64.const 0) (i64.const 8)))))

  ;; Replies the number, its digits written from the last to the first.
  (func $answer (param $number i64)
    (local $first i32)
    (local.set $first (i32.const 84))
    (loop $digit
      (local.set $first (i32.sub (local.get $first) (i32.const 1)))
      (i64.store8 (local.get $first)
        (i64.add (i64.const 48) (i64.rem_u (local.get $number) (i64.const 10))))
      (local.set $number (i64.div_u (local.get $number) (i64.const 10)))
      (br_if $digit (i64.ne (local.get $number) (i64.const 0))))
    (call $append (local.get $first) (i32.sub (i32.const 84) (local.get $first)))
    (call $reply)))
