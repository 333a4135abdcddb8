package gobuild

import (
	"cmp"
	"go/ast"
	"go/token"
	"path"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// appendDispatch adds metadata.DispatchSection to the module of a raft.FSM, if it has the blocks of line coverage.
func (s *source) appendDispatch(wasm []byte, covered []File) []byte {
	if len(covered) == 0 {
		return wasm
	}
	code, apply := s.fsmSource(), cmp.Or(s.fsm.ApplyBatch, s.fsm.Apply)
	branches := code.Branches(apply)

	d := metadata.Dispatch{Branches: s.branchBlocks(branches, covered)}
	if widest := s.branchBlocks(code.WidestChoice(apply), covered); !slices.Equal(widest, d.Branches) {
		d.Widest = widest
	}
	for _, statement := range code.Rejections(apply, branches) {
		if block, ok := s.blockAt(statement, covered); ok {
			d.Rejections = append(d.Rejections, block)
		}
	}
	return appendSection(wasm, metadata.DispatchSection, d.Encode())
}

func (s *source) branchBlocks(branches []raftfsm.Branch, covered []File) (blocks []metadata.Branch) {
	for _, b := range branches {
		if block, ok := s.blockAt(b.Body[0], covered); ok {
			blocks = append(blocks, metadata.Branch{Name: b.Name, Block: block})
		}
	}
	return blocks
}

// coverableByFSM returns the part of covered that the constructor and the calls reach. A search cannot run the
// server around a machine, and does not count the snapshots of twins.
func (s *source) coverableByFSM(p *program, covered []File) (part []File) {
	called := readers(p.methods)
	spans := map[string][]Block{}
	for _, decl := range s.fsmSource().Reach(append(called, s.fsm.Constructor, s.fsm.Apply, s.fsm.ApplyBatch)...) {
		name, start := s.coveredPlace(decl.Pos())
		spans[name] = append(spans[name], Block{Start: start, End: start + int(decl.End()-decl.Pos())})
	}

	for _, f := range covered {
		f.Blocks = slices.DeleteFunc(slices.Clone(f.Blocks), func(b Block) bool {
			holds := func(span Block) bool { return span.Start <= b.Start && b.Start < span.End }
			return !slices.ContainsFunc(spans[f.Name], holds)
		})
		if len(f.Blocks) > 0 {
			part = append(part, f)
		}
	}
	return part
}

// coveredPlace returns the File.Name and the offset of a position in the user's source.
func (s *source) coveredPlace(pos token.Pos) (name string, offset int) {
	at := s.Fset.PositionFor(pos, false)
	return path.Join(s.PackageAt(pos).ImportPath, filepath.Base(at.Filename)), at.Offset
}

// blockAt returns the ID of the block in which a statement begins.
func (s *source) blockAt(statement ast.Stmt, covered []File) (id int, ok bool) {
	for block, isBlock := statement.(*ast.BlockStmt); isBlock && len(block.List) > 0; {
		statement = block.List[0]
		block, isBlock = statement.(*ast.BlockStmt)
	}

	name, offset := s.coveredPlace(statement.Pos())
	for _, f := range covered {
		for i := 0; f.Name == name && i < len(f.Blocks); i++ {
			if b := f.Blocks[i]; b.Start <= offset && offset < b.End {
				return b.ID, true
			}
		}
	}
	return 0, false
}
