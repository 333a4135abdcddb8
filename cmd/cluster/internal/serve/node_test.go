package serve

import (
	"io"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
)

func TestPeriodicIsOffAtRest(t *testing.T) {
	for _, test := range []struct {
		name, flag, variable string
		want                 bool
	}{
		{name: "by default", want: true},
		{name: "with the flag", flag: "--no-periodic"},
		{name: "in a run", flag: "--tell-parent"},
		{name: "in a drill", variable: "1"},
	} {
		t.Setenv(metadata.NoPeriodicVariable, test.variable)
		var o NodeOptions
		c := &cobra.Command{}
		o.Register(c)
		err := c.ParseFlags([]string{"--id=n1", "--cluster-id=c", "--data=unused", "--raft=127.0.0.1:1",
			"--http=127.0.0.1:2", test.flag})
		if err != nil {
			t.Fatal(err)
		}
		if config, err := o.Config(io.Discard); err != nil || config.Periodic != test.want {
			t.Errorf("%s: Periodic is %v, error %v", test.name, config.Periodic, err)
		}
	}
}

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
