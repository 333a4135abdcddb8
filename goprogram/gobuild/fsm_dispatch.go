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

// fsmCoverage relates the code of a raft.FSM to the blocks of line coverage. From the blocks that have run, a search
// learns which kind of command Apply has taken, and whether Apply has rejected it.
type fsmCoverage struct {
	*raftfsm.Source
	fsm *raftfsm.Machine
	// files has the instrumented files with their blocks. It is empty for a build without coverage.
	files []File
}

// appendDispatch adds metadata.DispatchSection to the module of a raft.FSM, if the module has line coverage. The
// section names the first block of each kind of command, and the blocks that reject an entry.
func (c *fsmCoverage) appendDispatch(wasm []byte) []byte {
	if len(c.files) == 0 {
		return wasm
	}
	apply := cmp.Or(c.fsm.ApplyBatch, c.fsm.Apply)
	branches := c.Branches(apply)

	d := metadata.Dispatch{Branches: c.branchBlocks(branches)}
	if widest := c.branchBlocks(c.LargestDispatch(apply)); !slices.Equal(widest, d.Branches) {
		d.Widest = widest
	}
	for _, statement := range c.Rejections(apply, branches) {
		if block, ok := c.blockAt(statement); ok {
			d.Rejections = append(d.Rejections, block)
		}
	}
	return appendSection(wasm, metadata.DispatchSection, d.Encode())
}

// branchBlocks returns the name and the first block of each branch. It omits a branch that lies in no block.
func (c *fsmCoverage) branchBlocks(branches []raftfsm.Branch) (blocks []metadata.Branch) {
	for _, b := range branches {
		if block, ok := c.blockAt(b.Body[0]); ok {
			blocks = append(blocks, metadata.Branch{Name: b.Name, Block: block})
		}
	}
	return blocks
}

// reachableBlocks returns c.files with only the blocks that the constructor, Apply, the queries and the properties may
// reach. Coverage is measured against these: a search cannot run the server around a machine, and does not count the
// snapshots that twins take.
func (c *fsmCoverage) reachableBlocks(p *program) (part []File) {
	called := readOnlyMethods(p.methods)
	spans := map[string][]Block{} // the extents of the reached declarations, by File.Name
	for _, decl := range c.Reach(append(called, c.fsm.Constructor, c.fsm.Apply, c.fsm.ApplyBatch)...) {
		name, start := c.fileOffset(decl.Pos())
		spans[name] = append(spans[name], Block{Start: start, End: start + int(decl.End()-decl.Pos())})
	}

	for _, f := range c.files {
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

// fileOffset returns the File.Name and the offset of a position in the user's source.
func (c *fsmCoverage) fileOffset(pos token.Pos) (name string, offset int) {
	at := c.Fset.PositionFor(pos, false)
	return path.Join(c.PackageAt(pos).ImportPath, filepath.Base(at.Filename)), at.Offset
}

// blockAt returns the ID of the block in which a statement begins.
func (c *fsmCoverage) blockAt(statement ast.Stmt) (id int, ok bool) {
	// For a statement in braces, the first statement inside them counts.
	for block, isBlock := statement.(*ast.BlockStmt); isBlock && len(block.List) > 0; {
		statement = block.List[0]
		block, isBlock = statement.(*ast.BlockStmt)
	}

	name, offset := c.fileOffset(statement.Pos())
	for _, f := range c.files {
		for i := 0; f.Name == name && i < len(f.Blocks); i++ {
			if b := f.Blocks[i]; b.Start <= offset && offset < b.End {
				return b.ID, true
			}
		}
	}
	return 0, false
}
