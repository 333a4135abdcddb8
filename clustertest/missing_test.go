package clustertest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
)

// trapsAsMissing has a method with the given export, which traps like a function that the build has replaced.
const trapsAsMissing = `(module
	(import "ic0" "msg_reply" (func $reply))
	(import "ic0" "trap" (func $trap (param i32 i32)))
	(memory 1)
	(data (i32.const 0) %q)
	(func (export "canister_update fine") (call $reply))
	(func (export %q) (call $trap (i32.const 0) (i32.const %d))))`

func TestMissingFunctionIsUndecided(t *testing.T) {
	text := callresult.MissingTrap("disk.syncDir")
	for name, export := range map[string]string{"call": "canister_update save", "property": "canister_query invariant_ok"} {
		t.Run(name, func(t *testing.T) {
			onBothLayers(t, func(t *testing.T, layer Layer) {
				path := filepath.Join(scratch, "missing-"+name+".wat")
				if err := os.WriteFile(path, fmt.Appendf(nil, trapsAsMissing, text, export, len(text)), 0o600); err != nil {
					t.Fatal(err)
				}

				o := counter(layer)
				o.Programs = []Program{{Path: path, MayPanic: true}}
				mustFail(t, o, func(c *Client) {
					if c.Call("fine"); name == "call" {
						c.Call("save")
					}
				}, `^undecided: .*the program reached disk.syncDir`)
			})
		})
	}
}
