package node

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
)

// A wrapper has only the methods of Machine. The node still finds the module that it must compile before the round.
func TestChunkedModuleBehindWrapper(t *testing.T) {
	c, _ := startCounting(t, 1, 0, func(cfg *Config) {
		cfg.Wrap.Machine = func(m Machine) Machine { return struct{ Machine }{m} }
	})
	management, err := candid.Parse(fsm.ManagementInterface)
	if err != nil {
		t.Fatal(err)
	}
	message := func(method, text string) fsm.Message {
		arg, err := candid.Encode(text, management.Methods[method].Args)
		if err != nil {
			t.Fatal(err)
		}
		return fsm.Message{Kind: fsm.KindUpdate, Canister: fsm.ManagementCanister, Method: method, Arg: arg}
	}
	module, id := []byte("\x00asm\x01\x00\x00\x00"), canister.PrincipalText(canister.Principal(1))
	upload := message("upload_chunk",
		fmt.Sprintf(`(record { canister_id = principal %q; chunk = blob %s })`, id, candid.Quote(module)))
	if a, err := c.nodes[0].Submit(t.Context(), upload); err != nil || a.Status != fsm.StatusReplied {
		t.Fatal(a, err)
	}
	hash := sha256.Sum256(module)
	install := message("install_chunked_code", fmt.Sprintf(`(record { mode = variant { reinstall };
		target_canister = principal %q; chunk_hashes_list = vec { record { hash = blob %s } };
		wasm_module_hash = blob %[2]s; arg = blob "" })`, id, candid.Quote(hash[:])))
	if code, needed := c.nodes[0].current().machine.CodeOf(&install); !needed || !bytes.Equal(code.Module, module) {
		t.Errorf("CodeOf = %q, %v, want the uploaded module", code.Module, needed)
	}
}
