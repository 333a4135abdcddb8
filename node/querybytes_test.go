package node

import (
	"math"
	"testing"
)

func TestQueryBytesFollowTheMemory(t *testing.T) {
	const unset, mib, gib = math.MaxInt64, 1 << 20, 1 << 30
	for name, c := range map[string]struct {
		goLimit, host int64
		want          uint64
	}{
		"large machine":              {goLimit: unset, host: 64 * gib, want: 2 * gib},
		"laptop":                     {goLimit: unset, host: 16 * gib, want: 512 * mib},
		"container":                  {goLimit: unset, host: 2 * gib, want: 128 * mib},
		"small container":            {goLimit: unset, host: 512 * mib, want: 64 * mib},
		"unknown memory":             {goLimit: unset, want: 128 * mib},
		"host without limits":        {goLimit: unset, host: math.MaxInt64, want: 128 * mib},
		"GOMEMLIMIT above the share": {goLimit: 16 * gib, host: 16 * gib, want: 2 * gib},
		"GOMEMLIMIT below the share": {goLimit: 256 * mib, host: 64 * gib, want: 32 * mib},
		"GOMEMLIMIT=0":               {host: 64 * gib, want: 1}, // 0 would lift the bound
	} {
		if got := queryBytes(c.goLimit, func() int64 { return c.host }); got != c.want {
			t.Errorf("%s: got %d bytes, want %d", name, got, c.want)
		}
	}
}
