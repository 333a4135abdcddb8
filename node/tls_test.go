package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOpenPortsNeedProtection(t *testing.T) {
	const local, remote = "127.0.0.1:1", "192.0.2.1:2"
	for name, tc := range map[string]struct {
		config  Config
		refused string // the flag of the refused port
	}{
		"loopback":           {config: Config{RaftAddr: "127.9.9.9:1", HTTPAddr: "[::1]:2"}},
		"localhost":          {config: Config{RaftAddr: "localhost:1", HTTPAddr: "localhost:2"}},
		"client port alone":  {config: Config{RaftAddr: local, HTTPAddr: ":2"}},
		"Raft with TLS":      {config: Config{RaftAddr: remote, HTTPAddr: local, CertsDir: "c"}},
		"both protected":     {config: Config{RaftAddr: ":1", HTTPAddr: remote, CertsDir: "c", TokensFile: "t"}},
		"both exposed":       {config: Config{RaftAddr: ":1", HTTPAddr: remote, Expose: true}},
		"network in memory":  {config: Config{Sockets: struct{ Sockets }{}}},
		"tunnel to loopback": {config: Config{RaftAddr: local, HTTPAddr: local}},

		"Raft":                   {config: Config{RaftAddr: remote, HTTPAddr: local}, refused: "--raft"},
		"Raft from Peers":        {config: Config{HTTPAddr: local}, refused: "--raft"},
		"Raft without a host":    {config: Config{RaftAddr: ":1", HTTPAddr: local}, refused: "--raft"},
		"Raft on all of IPv6":    {config: Config{RaftAddr: "[::]:1", HTTPAddr: local}, refused: "--raft"},
		"clients":                {config: Config{RaftAddr: local, HTTPAddr: "0.0.0.0:2"}, refused: "--http"},
		"clients without tokens": {config: Config{RaftAddr: local, HTTPAddr: remote, CertsDir: "c"}, refused: "--http"},
	} {
		t.Run(name, func(t *testing.T) {
			c := tc.config
			c.ID, c.ClusterID = "n1", "c"
			c.DataDir = filepath.Join(t.TempDir(), "data")
			c.Peers = []Peer{{ID: "n1", Raft: "192.0.2.1:7000", HTTP: "192.0.2.1:8000"}}
			c = c.WithDefaults()

			err := c.Validate()
			if tc.refused == "" {
				if err != nil {
					t.Fatal(err)
				}
				return
			}
			if text := fmt.Sprint(err); !strings.HasPrefix(text, tc.refused) || !strings.Contains(text, "--expose") {
				t.Fatalf("got %v, want a refusal of %s", err, tc.refused)
			}

			if _, err := Start(c); !strings.Contains(fmt.Sprint(err), tc.refused) {
				t.Errorf("Start: %v", err)
			}
			if _, err := os.Stat(c.DataDir); err == nil {
				t.Error("the refused node has made its folder")
			}
		})
	}
}
