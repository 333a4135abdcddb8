package playback

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

func TestIDsAreReplacedWithinJSON(t *testing.T) {
	d, err := candid.Parse(`service : (vec record { "json.text" : text }) -> {}`)
	if err != nil {
		t.Fatal(err)
	}
	header := string(candid.Header(d.Init))
	rename := func(_ string, s scalar) scalar {
		if s.text == "old" {
			s.text = "new"
		}
		return s
	}

	for message, want := range map[string]string{
		header + "\x03\x00\x03old\x05\"old\"":     header + "\x03\x00\x05\"new\"\x05\"new\"",
		`[{"id":"old"}]` + codec.TypedReplySuffix: `[{"id":"new"}]` + codec.TypedReplySuffix,
	} {
		if got := rewrite([]byte(message), rename); string(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnAdaptedNumberStaysValid(t *testing.T) {
	const header = "DIDL\x00\x01\x71"
	methods := clientjson.Load([]byte(`{"shapes":[{"kind":"number"}],"methods":{"m":{"params":[0]}}}`))
	s := Step{Arg: []byte(header + "\x010"), inJSON: methods["m"]}
	if invalid := header + "\x0207"; string(s.message([]byte(invalid), nil)) == invalid {
		t.Error("07 is sent as a json.Number")
	}
}
