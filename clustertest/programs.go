package clustertest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/clustertest/internal/values"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/goprogram/module/callprint"
	"github.com/lockstep-raft/lockstep/goprogram/module/defect"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// programs are the loaded Options.Programs. They do not change after link. The exported fields are sent to children.
type programs struct {
	List  []*program
	names values.Names
	terms goterms.Terms
}

type program struct {
	Name     string
	MayPanic bool
	// Versions are Program.Path, and then Program.Upgrades.
	Versions []*version
}

// version is one module of a program.
type version struct {
	Path   string
	Go     bool // it was built from a Go package
	Module workload.Module
	// Queries includes the composite ones.
	Queries    []string
	FieldNames values.FieldNames

	program *program
	methods []*method
	printer *callprint.Printer // nil unless Go is set
	// goTypes is nil unless Go is set. Only a call in JSON needs its result.
	goTypes func() *values.GoTypes
	// rules returns nil unless it is an ordinary Go package. Only a trap needs them.
	rules func() *defect.Rules
	// constants are the integers in the source of a Go package. A child does not get them.
	constants []int64
}

type method struct {
	*values.Signature
	program *program
	name    string
	title   string // the name in messages: with the program's name, if there are several
	query   bool
	// takesJSON is set if the module reads the call's values itself.
	takesJSON bool
	// period is that of an update under //lockstep:every, and otherwise 0.
	period time.Duration
	// printer is that of the version, and terms are those of all programs.
	printer *callprint.Printer
	terms   goterms.Terms
}

// link derives the unexported fields.
func (ps *programs) link() {
	var names []string
	for _, p := range ps.List {
		names = append(names, p.Name)
	}
	ps.names = appproperty.Principals(names)
	ps.terms = goterms.Of(ps.all()...)

	for _, p := range ps.List {
		for _, v := range p.Versions {
			v.program = p
			v.rules = sync.OnceValue(func() *defect.Rules { return defect.RulesOf(v.Module.Wasm) })
			if v.Go {
				v.printer = new(callprint.InSource(v.Module.Wasm, v.Module.Interface))
				v.goTypes = sync.OnceValue(func() *values.GoTypes {
					return values.GoTypesOf(v.Module.Wasm, v.Module.Interface)
				})
			}
			periods := metadata.ParsePeriods(gostate.CustomSections(v.Module.Wasm)[metadata.PeriodicSection])
			for _, name := range v.Module.Updates {
				m := ps.newMethod(v, name, false)
				m.period = periods[name]
				v.methods = append(v.methods, m)
			}
			for _, name := range v.Queries {
				v.methods = append(v.methods, ps.newMethod(v, name, true))
			}
		}
	}
}

func (ps *programs) newMethod(v *version, name string, query bool) *method {
	var declared *candid.Method
	if d := v.Module.Interface; d != nil {
		declared = d.Methods[name]
	}
	m := &method{Signature: values.NewSignature(declared, ps.names), program: v.program, name: name, title: name,
		query: query, takesJSON: declared != nil && v.Module.TakesJSON(), printer: v.printer, terms: ps.terms}
	m.AcceptJSON(v.goTypes)
	if len(ps.List) > 1 {
		m.title = v.program.Name + "." + name
	}
	return m
}

func (ps *programs) named(name string) *program {
	if i := slices.IndexFunc(ps.List, func(p *program) bool { return p.Name == name }); i >= 0 {
		return ps.List[i]
	}
	return nil
}

// split returns the program and the method that [PROGRAM.]METHOD names.
func (ps *programs) split(name string) (*program, string) {
	if prefix, method, found := strings.CutLast(name, "."); found {
		if p := ps.named(prefix); p != nil {
			return p, method
		}
	}
	return ps.List[0], name
}

// initial returns the modules to install, in the order that gives them the principals in ps.names.
func (ps *programs) initial() (modules []workload.Module) {
	for _, p := range ps.List {
		modules = append(modules, p.Versions[0].Module)
	}
	slices.SortFunc(modules, func(a, b workload.Module) int { return strings.Compare(a.Name, b.Name) })
	return modules
}

// all returns every version's module.
func (ps *programs) all() (modules []workload.Module) {
	for _, p := range ps.List {
		for _, v := range p.Versions {
			modules = append(modules, v.Module)
		}
	}
	return modules
}

// installArg encodes the arguments of an installation or upgrade. Optional ones may be left out at the end.
func (ps *programs) installArg(v *version, args []any) ([]byte, error) {
	d := v.Module.Interface
	if d == nil {
		return values.NewSignature(nil, nil).EncodeArgs(args)
	}
	for len(args) < len(d.Init) && d.Init[len(args)].Resolved().Kind == candid.Opt {
		args = append(slices.Clip(args), nil)
	}

	s := values.NewSignature(&candid.Method{Args: d.Init}, ps.names)
	if v.Module.NewTakesJSON() {
		s.AcceptJSON(v.goTypes)
		return s.EncodeJSON(args)
	}
	return s.EncodeArgs(args)
}

// exact returns the method with the given name, or nil.
func (v *version) exact(name string) *method {
	if i := slices.IndexFunc(v.methods, func(m *method) bool { return m.name == name }); i >= 0 {
		return v.methods[i]
	}
	return nil
}

// find returns the method with the given name, which may differ in letter case and underscores.
func (v *version) find(name string) (*method, error) {
	if m := v.exact(name); m != nil {
		return m, nil
	}
	var found []*method
	var names []string
	folded := values.Fold(name)
	for _, m := range v.methods {
		names = append(names, m.terms[v.program.Name].Method(m.name))
		if values.Fold(m.name) == folded {
			found = append(found, m)
		}
	}
	if len(found) != 1 {
		return nil, fmt.Errorf("program %s has no method %q: want one of %s", v.program.Name, name,
			strings.Join(names, ", "))
	}
	return found[0], nil
}

// versions holds the installed version of each program that has been upgraded.
type versions map[*program]*version

func (vs versions) of(p *program) *version {
	if v := vs[p]; v != nil {
		return v
	}
	return p.Versions[0]
}

// withoutInitialCode returns a copy of the exported fields, without the binaries of the initial versions.
func (ps *programs) withoutInitialCode() *programs {
	bare := new(programs)
	for _, p := range ps.List {
		copied, first := *p, *p.Versions[0]
		first.Module.Wasm = nil
		copied.Versions = slices.Concat([]*version{&first}, p.Versions[1:])
		bare.List = append(bare.List, &copied)
	}
	return bare
}

// restore completes the result of withoutInitialCode after it was sent as JSON.
func (ps *programs) restore(initial []workload.Module) {
	for _, m := range initial {
		p := ps.named(m.Name)
		p.Versions[0].Module.Wasm = m.Wasm
		for _, v := range p.Versions {
			v.FieldNames.Restore(v.Module.Interface)
		}
	}
	ps.link()
}

// commonProperties returns the properties that all versions have.
func (p *program) commonProperties() appproperty.Set {
	first := p.Versions[0].Module.Properties
	common := appproperty.Set{Invariants: slices.Clone(first.Invariants), AtRest: slices.Clone(first.AtRest)}
	for _, v := range p.Versions[1:] {
		own := slices.Concat(v.Module.Properties.Invariants, v.Module.Properties.AtRest)
		lacks := func(name string) bool { return !slices.Contains(own, name) }
		common.Invariants, common.AtRest = slices.DeleteFunc(common.Invariants, lacks),
			slices.DeleteFunc(common.AtRest, lacks)
	}
	return common
}
