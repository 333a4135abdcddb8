package serve

import "testing"

func TestCheckLoopback(t *testing.T) {
	for address, want := range map[string]bool{
		"127.0.0.1:80": true, "localhost:80": true, "[::1]:80": true, "127.9.9.9:1": true,
		"0.0.0.0:80": false, ":80": false, "[::]:80": false, "10.0.0.1:80": false, "example.org:80": false, "127.0.0.1": false, "": false,
	} {
		if got := checkLoopback(address, false) == nil; got != want {
			t.Errorf("%q is allowed: %v, want %v", address, got, want)
		}
	}
	if err := checkLoopback("0.0.0.0:80", true); err != nil {
		t.Errorf("with --expose: %v", err)
	}
}
