package serve

import (
	"io"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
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

func TestExposeAcceptsOpenPorts(t *testing.T) {
	for _, expose := range []bool{false, true} {
		o := NodeOptions{id: "n1", clusterID: "c", data: "unused", raft: "192.0.2.1:1", http: "192.0.2.1:2",
			logLevel: "info", expose: expose}
		if _, err := o.Config(io.Discard); (err == nil) != expose {
			t.Errorf("--expose=%v: %v", expose, err)
		}
	}
}
