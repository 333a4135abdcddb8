package preflight

import (
	"strings"
	"testing"
)

func TestCheckMemory(t *testing.T) {
	replica := func(id string, limitMiB uint64) Memory {
		return Memory{Replica: id, Limit: limitMiB << 20, Program: 100 << 20, Upgrade: 900 << 20}
	}
	for name, tc := range map[string]struct {
		replicas  []Memory
		isGuarded bool
		want      string
	}{
		"enough":           {replicas: []Memory{replica("n1", 900)}},
		"an unknown limit": {replicas: []Memory{replica("n1", 0), {}}},
		"a small program":  {replicas: []Memory{{Replica: "n1", Limit: 1, Program: 100}}, isGuarded: true},
		"a guard":          {replicas: []Memory{replica("n1", 900)}, isGuarded: true, want: "about 1050 MiB"},
		"two have too little": {replicas: []Memory{replica("n1", 900), replica("n2", 560), replica("n3", 899)},
			want: "about 900 MiB of memory on a replica, but n2 has 560 MiB, n3 has 899 MiB ("},
	} {
		got := strings.Join(CheckMemory(tc.replicas, tc.isGuarded).Problems, "")
		if !strings.Contains(got, tc.want) || (got == "") != (tc.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
