package chaoscmd

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// Plans, interfaces and the files that these import mean the same however an editor has saved them.
func TestPlansAndInterfacesAsPeopleSaveThem(t *testing.T) {
	wide := func(order binary.ByteOrder) func(string) string {
		return func(text string) string {
			out, _ := binary.Append(nil, order, utf16.Encode([]rune("\ufeff"+text))) // numbers of a fixed size: no error
			return string(out)
		}
	}
	for form, save := range map[string]func(string) string{
		"byte-order mark":    func(text string) string { return "\ufeff" + text },
		"Windows":            strings.NewReplacer("\n", "\r\n").Replace,
		"UTF-16":             wide(binary.LittleEndian),
		"UTF-16, big endian": wide(binary.BigEndian),
	} {
		dir := t.TempDir()
		write := func(name, text string) string {
			path := filepath.Join(dir, name)
			if err := os.WriteFile(path, []byte(save(text)), 0o644); err != nil {
				t.Fatal(err)
			}
			return path
		}
		write("types.did", "// types\ntype T = nat;\n")
		d, err := workload.ReadInterface(cli.Files(new(cobra.Command)), write("a.did", "// a service\nimport \"types.did\";\nservice : { \"grüß\" : (T) -> () }\n"))
		if err != nil || d.Methods["grüß"] == nil {
			t.Errorf("interface, %s: %v", form, err)
		}
		o := chaosOptions{planFile: write("a.plan", "lockstep-plan 1\nseed 7\ntime run=5s quiet=20s\nreplica 1\nreplica 2\nreplica 3\n"+
			"workload name=small clients=1\n# one fault\nat 1s for 1s partition nodes=1\n")}
		if p, err := o.readPlan(new(cobra.Command)); err != nil || p.Seed != 7 || len(p.Faults) != 1 {
			t.Errorf("plan, %s: %v", form, err)
		}
	}
}
