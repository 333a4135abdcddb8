package gopackage

import (
	"cmp"
	"go/ast"
	"path"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/gopackage/metadata"
)

// appendDispatch adds metadata.DispatchSection to the module of a raft.FSM, if it has the blocks of line coverage.
func (s *source) appendDispatch(wasm []byte, covered []File) []byte {
	if len(covered) == 0 {
		return wasm
	}
	code, apply := s.fsmSource(), cmp.Or(s.fsm.ApplyBatch, s.fsm.Apply)
	branches := code.Branches(apply)

	var d metadata.Dispatch
	for _, b := range branches {
		if block, ok := s.blockAt(b.Body[0], covered); ok {
			d.Branches = append(d.Branches, metadata.Branch{Name: b.Name, Block: block})
		}
	}
	for _, statement := range code.Rejections(apply, branches) {
		if block, ok := s.blockAt(statement, covered); ok {
			d.Rejections = append(d.Rejections, block)
		}
	}
	return appendSection(wasm, metadata.DispatchSection, d.Encode())
}

// blockAt returns the ID of the block in which a statement begins.
func (s *source) blockAt(statement ast.Stmt, covered []File) (id int, ok bool) {
	for block, isBlock := statement.(*ast.BlockStmt); isBlock && len(block.List) > 0; {
		statement = block.List[0]
		block, isBlock = statement.(*ast.BlockStmt)
	}
	at := s.fset.PositionFor(statement.Pos(), false)
	owner := slices.IndexFunc(s.users, func(p *checked) bool { return p.Dir == filepath.Dir(at.Filename) })
	if owner < 0 {
		return 0, false
	}

	name := path.Join(s.users[owner].ImportPath, filepath.Base(at.Filename))
	for _, f := range covered {
		for i := 0; f.Name == name && i < len(f.Blocks); i++ {
			if b := f.Blocks[i]; b.Start <= at.Offset && at.Offset < b.End {
				return b.ID, true
			}
		}
	}
	return 0, false
}
