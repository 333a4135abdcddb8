package program

import (
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/internal/text/symbol"
)

// functionNames is the ID of the function names subsection in the custom section "name".
const functionNames = 1

// FunctionNames lists the module's functions by index, imports first. A name comes from the custom section "name", or else from an export;
// it is "" if neither has one. The functions that preparation adds lie beyond the list. Each call reads the module again.
func (p *Program) FunctionNames() []string {
	m, err := decode(p.Binary)
	if err != nil {
		return nil // cannot happen for a Program that Prepare returned
	}
	names := make([]string, m.funcCount())
	for _, e := range m.exports {
		if e.kind == exportFunc && int(e.index) < len(names) {
			names[e.index] = e.name
		}
	}
	for r := (&reader{data: p.Binary, pos: len(magic), end: len(p.Binary)}); r.left() > 0; {
		if id, section := r.part(); sectionID(id) == customSection && section.name() == "name" {
			section.readNames(names)
		}
	}
	return names
}

// ShownNames is like FunctionNames, but spells those of a built Go package as Go does. They are for logs and reports,
// and must not reach an outcome.
func (p *Program) ShownNames() []string {
	if paths, isGo := p.Metadata(GoMetadata); isGo {
		return symbol.SourceNames(p.FunctionNames(), frozen.Fields(string(paths)))
	}
	return p.FunctionNames()
}

// part reads a section or subsection, and returns its ID and a reader for its contents.
func (r *reader) part() (id byte, contents reader) {
	id = r.u8()
	data := r.take(uint64(r.u32()))
	return id, reader{data: data, end: len(data)}
}

// readNames reads the "name" section up to its first error. A corrupt custom section does not make a module invalid.
func (r *reader) readNames(names []string) {
	for r.left() > 0 {
		id, list := r.part()
		if id != functionNames {
			continue
		}
		for n := list.u32(); n > 0 && list.err == nil; n-- {
			if index, name := list.u32(), list.name(); name != "" && int(index) < len(names) {
				names[index] = name
			}
		}
	}
}
