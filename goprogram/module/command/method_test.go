package command

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

func TestTheGobOfAnotherEncoderMayBeACommand(t *testing.T) {
	d, err := candid.Parse("service : { apply : (blob) -> () }")
	if err != nil {
		t.Fatal(err)
	}
	put := &Shape{Kind: Struct, Name: "Put", Fields: []Field{{Name: "Key", Wire: "Key", Shape: &Shape{Kind: String}}}}
	entry := &Shape{Kind: Encoded, Format: Gob, Carrier: Bytes, Fields: []Field{{Shape: put}}}
	form := &Form{Params: &Shape{Kind: Struct, Fields: []Field{{Shape: entry}}}}
	m := Load([]byte(Methods{"apply": {Forms: []*Form{form}}}.Encode()), d)["apply"]

	var own bytes.Buffer
	if err := gob.NewEncoder(&own).Encode(struct{ Key, Unread string }{"a", "b"}); err != nil {
		t.Fatal(err)
	}
	message := func(data []byte) []byte {
		return slices.Concat(candid.Header(d.Methods["apply"].Args), binary.AppendUvarint(nil, uint64(len(data))), data)
	}

	if m.IsNoCommand(message(own.Bytes())) {
		t.Error("the program's own entry counts as no command")
	}
	for _, invalid := range append(m.Forms[0].Damaged()[:2], message([]byte("abc"))) {
		if !m.IsNoCommand(invalid) {
			t.Errorf("%q counts as a command", invalid)
		}
	}
}
