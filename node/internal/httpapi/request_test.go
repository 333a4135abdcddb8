package httpapi

import (
	"net/http"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// TestPlainLimits: replicas receive plain numbers, whatever notation the user writes.
func TestPlainLimits(t *testing.T) {
	for text, want := range map[string]string{
		"MemoryBytes=1GiB": "MemoryBytes=1073741824", "MemoryBytes=1 GiB Fuel=5": "MemoryBytes=1073741824 Fuel=5",
		"ArgBytes=2kB\r\nCalls=7\r\n": "ArgBytes=2000 Calls=7",
		"Fuel=1GiB":                   "Fuel=1GiB", "ArgBytes=99999999999999TiB": "ArgBytes=99999999999999TiB",
		"ArgBytes=1gib": "ArgBytes=1gib", "GiB": "GiB", "ArgBytes": "ArgBytes", "": "",
	} {
		if got, err := plainLimits([]byte(text)); err != nil || string(got) != want {
			t.Errorf("%q: %q, %v, want %q", text, got, err, want)
		}
	}
}

func TestRequestTime(t *testing.T) {
	for text, want := range map[string]time.Duration{"": time.Minute, "90s": 90 * time.Second,
		"1500ms": 1500 * time.Millisecond, "48h": wire.MaxTimeout, "soon": 0, "-1s": 0, "0s": 0} {
		r := &http.Request{Header: http.Header{}}
		r.Header.Set(wire.HeaderTimeout, text)
		if got, err := requestTime(r, time.Minute); got != want || (err == nil) != (want > 0) {
			t.Errorf("%q is %v, %v; want %v", text, got, err, want)
		}
	}
}

func TestAllowHostsAreNames(t *testing.T) {
	for _, name := range []string{"", "a:80", "http://a", "[::1]", "*"} {
		if ValidateHost(name) == nil {
			t.Errorf("%q is taken for the name of a host", name)
		}
	}
	if err := ValidateHost("lockstep.example"); err != nil {
		t.Error(err)
	}
}
