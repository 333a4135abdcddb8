package fsmbuild

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

const moderncLibrary = "modernc.org/sqlite/lib"

const moderncTemplate = `package %s_test

import (
	lockstep_image %q
	lockstep_sqlite %q
)

func init() { lockstep_image.ExtendedResultCodes = lockstep_sqlite.Xsqlite3_extended_result_codes }
`

// addModerncHook sets image.ExtendedResultCodes, if the build has modernc's SQLite.
func (o *overlay) addModerncHook() {
	if slices.ContainsFunc(o.Source.All, func(p *gosource.Listed) bool { return p.ImportPath == moderncLibrary }) {
		o.addFile(o.Package.Dir, fmt.Sprintf(moderncTemplate, o.Package.Name, o.importPath("image"), moderncLibrary))
	}
}
