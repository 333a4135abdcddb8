package offline

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/replay"
)

func TestConvertTerms(t *testing.T) {
	const silent = `sequence 1, used at 7, no-reply in round 3: "" `
	const replied = `sequence 1, used at 7, replied in round 3: "canister" ""`
	for _, c := range []struct{ name, value, want string }{
		{name: "session 1", value: silent + `"the canister did not reply"`, want: silent + `"the program did not reply"`},
		{name: "session 1", value: replied, want: replied},
		{name: "memory settings", value: "2 canisters", want: "2 programs"},
	} {
		d := &replay.StateDifference{Fields: []replay.FieldDifference{{Name: c.name, B: c.value}}}
		convertTerms(d)
		if got := d.Fields[0].B; got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestTimesAreShownAsTimes(t *testing.T) {
	d := &replay.StateDifference{Fields: []replay.FieldDifference{{Name: "time", A: "0", B: "1799185596597809296"}}}
	convertTimes(d)
	got := fieldLine(d.Fields[0])
	if want := "time: 0 | 2027-01-05T21:46:36.597809296Z"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
