package application

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
	"github.com/lockstep-raft/lockstep/internal/host/gitrev"
)

func TestMessagesNameTheRevision(t *testing.T) {
	v := &OldVersion{Given: "git:v1", Path: "/cache/t/kv", tree: &gitrev.Tree{Root: "/cache/t"}}
	got := v.Reword("build /cache/t/kv: /cache/t/kv/a.go:1, /cache/t/kvlib/b.go:2")
	if got != "build git:v1: git:v1:kv/a.go:1, git:v1:kvlib/b.go:2" {
		t.Errorf("got %q", got)
	}
}

func TestOpenOldVersions(t *testing.T) {
	t.Chdir(testfiles.Write(t, map[string]string{"kv/a.go": "", "old/a.go": "", "git:v1/a.go": "", "b.wasm": ""}))

	for _, c := range []struct {
		name, modules, from, data string
		// path is that of the old version of kv.
		path, failure string
	}{
		{name: "unnamed", modules: "kv", from: "old", path: "old"},
		{name: "named", modules: "kv", from: "kv=old", path: "old"},
		{name: "one of several", modules: "kv b.wasm", from: "kv=old", path: "old"},
		{name: "path like a revision", modules: "kv", from: "git:v1", path: "git:v1"},
		{name: "standard input", modules: "kv", from: "-", path: "-"},
		{name: "stored canister", modules: "kv", from: "other=absent", data: "backup"},
		{name: "unknown name", modules: "kv b.wasm", from: "c=old", failure: "NAME is one of b, kv"},
		{name: "tag without the prefix", modules: "kv", from: "v1", failure: "or git:REVISION"},
		{name: "revision of a file", modules: "b.wasm", from: "git:v2", failure: "and b.wasm is none"},
	} {
		spec := Spec{Modules: strings.Fields(c.modules), UpgradeFrom: []string{c.from}, Data: c.data}
		olds, err := spec.OpenOldVersions(t.Context())
		if (err != nil) != (c.failure != "") || err != nil && !strings.Contains(err.Error(), c.failure) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.failure)
		}
		if v := olds["kv"]; (v != nil) != (c.path != "") || v != nil && v.Path != c.path {
			t.Errorf("%s: got %v, want %q", c.name, v, c.path)
		}
	}
}
