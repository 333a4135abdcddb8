package codec

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

func TestSnakeCase(t *testing.T) {
	for name, want := range map[string]string{"A": "a", "UserID": "user_id", "HTTPCode": "http_code",
		"UserIDs": "user_ids", "IDsOf": "ids_of", "V2Set": "v2_set", "Get_Name": "get_name", "ÜberAll": "über_all"} {
		if got := SnakeCase(name); got != want {
			t.Errorf("SnakeCase(%s) = %s, want %s", name, got, want)
		}
	}
}

func TestIntegerLimits(t *testing.T) {
	for _, c := range []struct {
		text string
		want any // of the type to decode
		fits bool
	}{
		{"(-9223372036854775808)", int64(-1 << 63), true},
		{"(9223372036854775807)", int64(1<<63 - 1), true},
		{"(9223372036854775808)", int64(0), false},
		{"(-9223372036854775809)", int64(0), false},
		{"(18446744073709551615 : nat)", uint64(1<<64 - 1), true},
		{"(18446744073709551615 : nat64)", int64(0), false},
		{"(-128 : int8)", int32(-128), true},
		{"(255 : nat8)", int8(0), false},
		{"(-1 : int16)", uint16(0), false},
	} {
		message, err := candid.Encode(c.text, nil)
		if err != nil {
			t.Fatal(err)
		}
		got, err := Decode(message, []*Type{new(Types).Of(reflect.TypeOf(c.want))})
		if (err == nil) != c.fits || c.fits && got[0].Interface() != c.want {
			t.Errorf("%s as %T: got %v, %v", c.text, c.want, got, err)
		}
	}
}

// TestCorruptMessages checks that no message makes Decode panic or hang.
func TestCorruptMessages(t *testing.T) {
	type node struct {
		A []*node
		B map[string][2]uint8
		C time.Time
		D []struct{}
	}
	types := []*Type{new(Types).Of(reflect.TypeFor[node]())}
	valid, err := candid.Encode(`(record { a = vec { opt record { d = vec { record {} } } }; x = variant { y = 1.5 };
		b = vec { record { "k"; blob "ab" } }; c = record { "time.sec" = 1 }; z = principal "aaaaa-aa" })`, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Decode(valid, types); err != nil {
		t.Fatal(err)
	}
	r, refused := rand.New(rand.NewPCG(1, 2)), 0
	for range 50_000 {
		message := slices.Clone(valid)
		for range 1 + r.IntN(3) {
			message[r.IntN(len(message))] = byte(r.Uint32())
		}
		if _, err := Decode(message[:len(message)-r.IntN(2)*r.IntN(len(message))], types); err != nil {
			refused++
		}
	}
	if refused < 25_000 {
		t.Errorf("only %d corrupt messages were refused", refused)
	}
}
