package state

import "testing"

func TestDrops(t *testing.T) {
	for _, tc := range []struct {
		dropped, name string
		want          bool
	}{
		{dropped: "a.T.Later", name: "a.T.Later", want: true},
		{dropped: "a.*", name: "a.T.Later", want: true},
		{dropped: "a.T.Later", name: "a.T.Later.T.Later", want: true}, // from a module of release 0.5.0
		{dropped: "example.com/a.T.Later.T.Later", name: "example.com/a.T.Later", want: true},
		{dropped: "a.T.Later", name: "a.T.Later.T.Other"},
		{dropped: "a.T.Later", name: "a.Later"},
		{dropped: "a.*", name: "ab.T"},
	} {
		if got := Drops([]string{tc.dropped}, tc.name); got != tc.want {
			t.Errorf("drop %s accepts %s: got %t, want %t", tc.dropped, tc.name, got, tc.want)
		}
	}
}
