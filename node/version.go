package node

import (
	"cmp"
	"runtime/debug"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/internal/host/buildid"
)

// versions lists the Go release and the modules of this program.
func versions() map[string]string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return nil
	}
	out := map[string]string{"go": info.GoVersion, info.Main.Path: info.Main.Version}
	for _, m := range info.Deps {
		out[m.Path] = m.Version
	}
	for _, s := range info.Settings {
		if strings.HasPrefix(s.Key, "vcs.") {
			out[s.Key] = s.Value
		}
	}
	return out
}

// programVersion returns this program's module version, or else its commit, or else the release number.
func programVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	return cmp.Or(versions()["vcs.revision"], buildid.Release)
}

var ownVersion = sync.OnceValue(programVersion)
