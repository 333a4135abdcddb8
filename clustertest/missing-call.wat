(module
	(import "ic0" "msg_reply" (func $reply))
	(import "ic0" "trap" (func $trap (param i32 i32)))
	(memory 1)
	(data (i32.const 0) "reached disk.syncDir, which is missing on wasip1")
	(func (export "canister_update fine") (call $reply))
	(func (export "canister_update save") (call $trap (i32.const 0) (i32.const 48))))