package playback

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// gobModule returns a module whose method apply takes struct{ Op, Name string } in gob, with the Op "create".
func gobModule(t *testing.T) workload.Module {
	d, err := candid.Parse("service : { apply : (blob) -> () }")
	if err != nil {
		t.Fatal(err)
	}

	create := &command.Shape{Kind: command.Struct, Fields: []command.Field{
		{Name: "Op", Wire: "Op", Shape: &command.Shape{Kind: command.String, Fixed: &command.Constant{Value: "create"}}},
		{Name: "Name", Wire: "Name", Shape: &command.Shape{Kind: command.String}}}}
	data := &command.Shape{Kind: command.Encoded, Format: command.Gob, Carrier: command.Bytes,
		Fields: []command.Field{{Shape: create}}}
	params := &command.Shape{Kind: command.Struct, Fields: []command.Field{{Shape: data}}}
	methods := command.Methods{"apply": {Forms: []*command.Form{{Name: "create", Params: params}}}}

	sized := func(b []byte) []byte { return append(binary.AppendUvarint(nil, uint64(len(b))), b...) }
	section := sized(append(sized([]byte(command.Section)), methods.Encode()...))
	return workload.Module{Name: "app", Updates: []string{"apply"}, Interface: d,
		Wasm: slices.Concat([]byte("\x00asm\x01\x00\x00\x00\x00"), section)}
}

func TestCommandsGetNewNamesAndKeepTheirKind(t *testing.T) {
	m := gobModule(t)
	form := command.Of(m.Wasm, m.Interface)["apply"].Forms[0]
	typed, err := candid.Encode(`(record { name = "a" })`, form.Types())
	if err != nil {
		t.Fatal(err)
	}
	encoded, err := Script{{step("apply", string(form.Encode(typed)), "", 0)}}.Encode(1)
	if err != nil {
		t.Fatal(err)
	}
	p, err := NewPlayer(encoded, 1, nil, []workload.Module{m})
	if err != nil {
		t.Fatal(err)
	}

	// Each name can be created once.
	created := map[string]bool{}
	client := p.Client(func() workload.Message { return workload.Message{} })
	for range 100 {
		args, err := candid.Args(client.Next().Arg)
		if err != nil {
			continue // a generated message
		}
		data, _ := args[0].Blob()
		var c struct{ Op, Name string }
		if err := gob.NewDecoder(bytes.NewReader(data)).Decode(&c); err != nil || c.Op != "create" {
			t.Fatalf("sent %+v: %v", c, err)
		}

		result := fsm.Result{Status: fsm.StatusRejected}
		if !created[c.Name] {
			result.Status = fsm.StatusReplied
		}
		created[c.Name] = true
		client.Answered(result)
	}
	if len(created) < 20 {
		t.Errorf("100 calls created only %d names", len(created))
	}
}

func TestFailingKinds(t *testing.T) {
	modules := []workload.Module{gobModule(t)}
	script := Script{{{Canister: "app", Method: "apply", Kind: "create"}, step("apply", "", "", 0)}}
	if got := script.FailingKinds(modules); !slices.Equal(got, []string{"app.apply with create"}) {
		t.Errorf("after a failed call: %q", got)
	}

	script[0][0].Succeeded = true
	if got := script.FailingKinds(modules); got != nil {
		t.Errorf("after a successful call: %q", got)
	}
}
