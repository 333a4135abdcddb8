package fsmbuild

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// moderncLibrary is the low-level package of modernc's SQLite, which is written in Go.
const moderncLibrary = "modernc.org/sqlite/lib"

// moderncTemplate is a test file that passes a function of that package to package image.
const moderncTemplate = `package %s_test

import (
	lockstep_image %q
	lockstep_sqlite %q
)

func init() { lockstep_image.ExtendedResultCodes = lockstep_sqlite.Xsqlite3_extended_result_codes }
`

// addModerncHook sets image.ExtendedResultCodes in a binary that has modernc's SQLite. Package image, which reads the
// machine's state, needs that function for such a database, but cannot import the library: most builds lack it.
func (o *overlay) addModerncHook() {
	if slices.ContainsFunc(o.Source.All, func(p *gosource.Listed) bool { return p.ImportPath == moderncLibrary }) {
		o.addFile(o.Package.Dir, fmt.Sprintf(moderncTemplate, o.Package.Name, o.importPath("image"), moderncLibrary))
	}
}
