package sourcetest

import (
	"go/parser"
	"go/types"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// Load returns the code of a program whose only package has one file. libraries has the text of each package that it
// may import, by path.
func Load(t testing.TB, path, text string, libraries map[string]string) *gosource.Code {
	return loader{t: t, texts: libraries, imported: map[string]*types.Package{}}.load(path, text)
}

// loader is the types.Importer of one program.
type loader struct {
	t        testing.TB
	texts    map[string]string
	imported map[string]*types.Package
}

func (l loader) load(path, text string) *gosource.Code {
	code := gosource.NewCode(nil)
	code.Importer = l

	file, err := parser.ParseFile(code.Fset, path, text, parser.ParseComments)
	if err == nil {
		err = code.AddPackage(&gosource.Listed{ImportPath: path}, file)
	}
	if err != nil {
		l.t.Fatalf("%v in:\n%s", err, text)
	}
	return code
}

func (l loader) Import(path string) (*types.Package, error) {
	if l.imported[path] == nil {
		l.imported[path] = l.load(path, l.texts[path]).Root.Types
	}
	return l.imported[path], nil
}
