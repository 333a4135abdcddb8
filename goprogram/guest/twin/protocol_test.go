package twin

import (
	"math"
	"reflect"
	"slices"
	"testing"
	"time"
)

var fullSettings = Settings{Mode: Trace | WholeReply, Serial: 0x0102, Source: Clock, Only: 0x03040506, Variant: 7,
	Skew: math.MinInt64, Drift: -2}

func TestSettingsFitIntoACaller(t *testing.T) {
	const maxCaller = 29
	for _, s := range []Settings{{}, fullSettings} {
		encoded := s.Encode()
		if got, ok := DecodeSettings(encoded); !ok || got != s || len(encoded) > maxCaller {
			t.Errorf("%+v is encoded in %d bytes, and decoded as %+v, %t", s, len(encoded), got, ok)
		}
	}
}

func TestAnOrdinaryCallerIsNoSettings(t *testing.T) {
	encoded := fullSettings.Encode()
	callers := [][]byte{append(slices.Clone(encoded), 0), make([]byte, len(encoded))}
	for n := range encoded {
		callers = append(callers, encoded[:n])
	}

	for _, caller := range callers {
		if s, ok := DecodeSettings(caller); ok {
			t.Errorf("%x is decoded as %+v", caller, s)
		}
	}
}

func TestZonesAreOffByHalfAnHour(t *testing.T) {
	offsets := map[uint8]time.Duration{0: -690 * time.Minute, 12: 30 * time.Minute, 25: 810 * time.Minute}
	for variant, want := range offsets {
		if got := ZoneOffset(variant); got != want {
			t.Errorf("ZoneOffset(%d) = %v, want %v", variant, got, want)
		}
	}
}

func TestAReadIsALineOfTheLog(t *testing.T) {
	for line, r := range map[string]Read{
		"lockstep-twin|8|0|0": {Source: Zone, Stack: []string{}},
		"lockstep-twin|1|9|4294967295|kv.go:7|main.go:3": {Source: MapOrder, Size: 9, Site: math.MaxUint32,
			Stack: []string{"kv.go:7", "main.go:3"}},
	} {
		if got := string(r.Append(nil)); got != line {
			t.Errorf("got %s, want %s", got, line)
		}
		if got, ok := ParseRead(line); !ok || !reflect.DeepEqual(got, r) {
			t.Errorf("ParseRead(%q) = %+v, %t", line, got, ok)
		}
	}
}

// The program prints to the same log.
func TestOtherLinesAreNoReads(t *testing.T) {
	for _, line := range []string{
		"", "1|2|3", " lockstep-twin|1|2|3",
		"lockstep-twin|1|2",
		"lockstep-twin|1|-2|3",
		"lockstep-twin|1|2|4294967296",
		"lockstep-twin|9|2|3",   // Sources
		"lockstep-twin|257|2|3", // its low byte is a source
	} {
		if r, ok := ParseRead(line); ok {
			t.Errorf("%q is parsed as %+v", line, r)
		}
	}
}
