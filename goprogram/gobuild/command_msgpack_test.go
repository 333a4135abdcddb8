package gobuild

import (
	"testing"
	"time"

	msgpack "github.com/hashicorp/go-msgpack/v2/codec"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/command/testdata/styles"
)

func TestMessagePackOfOtherEncodersIsRecognized(t *testing.T) {
	p := analyzeStyles(t)
	arrays, binaryTime := new(msgpack.MsgpackHandle), new(msgpack.MsgpackHandle)
	arrays.StructToArray = true
	binaryTime.TimeNotBuiltin = true
	handles := map[string]*msgpack.MsgpackHandle{
		"default": {}, "extensions": {WriteExt: true}, "arrays": arrays, "binary time": binaryTime}

	put := styles.Put{Key: "k", Value: "v"}
	wide := styles.Packed{Put: &put, Small: "s", Tagged: -300, Any: 7,
		Blob: []byte{0xff}, At: time.Unix(1e9, 5), ByID: map[int][]styles.Put{1: {put}}}

	for name, h := range handles {
		h.Raw = true
		pack := func(v any) string {
			var data []byte
			msgpack.NewEncoderBytes(&data, h).MustEncode(v)
			return string(data)
		}

		for _, c := range []struct{ name, method, data, want string }{
			{"kind", "msgpack_table", "\x00" + pack(put), `(KindPut + Put{Key: "k", Value: "v"})`},
			{"flag", "msgpack_table", "\x81" + pack(styles.Delete{Key: "k"}), `(KindDelete + Delete{Key: "k"})`},
			{"cut off", "msgpack_table", "\x00" + pack(put)[:4], ""},
			{"further byte", "msgpack_table", "\x00" + pack(put) + "\x01", ""},
			{"wrong type", "msgpack_table", "\x00" + pack([]int{1, 2}), ""},
			{"envelope", "msgpack_envelope", pack(styles.Parcel{Body: []byte(pack(put)), Raw: []byte(pack(nil))}),
				`(Parcel{Kind: KindPut, Body: Put{Key: "k", Value: "v"}})`},
			{"all types", "msgpack_wide", pack(wide), `(Packed{Blob: 0xff, Hash: 0x000000, Pair: ["", ""], ` +
				`At: 2001-09-09T01:46:40.000000005Z, Kind: KindPut, ByID: map[1: [Put{Key: "k", Value: "v"}]], ` +
				`Key: "k", Value: "v", Delete: Delete{}, Small: "s", Tagged: -300, Any: "7"})`},
		} {
			m := p.methods[c.method]
			message := codec.AppendText(candid.Header(p.service.Methods[c.method].Args), c.data)
			if got := m.Text(message); got != c.want {
				t.Errorf("%s, %s: got %s, want %s", name, c.name, got, c.want)
			}
			if f, typed := m.Decode(message); f != nil && string(f.Encode(typed)) != string(message) {
				t.Errorf("%s, %s: a replay would send other bytes", name, c.name)
			}
		}
	}
}
