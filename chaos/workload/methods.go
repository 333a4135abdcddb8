package workload

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// For returns a copy of the workload that is bound to the given modules: messages get their canister's default caller,
// and an argument written as Candid text, or as JSON for a Go package, is encoded if the module's interface declares
// the method. For fails if a module does not export a called method, or if an argument does not match the method's
// types. It does not check canisters whose module is not given or has no binary. It also fails for lines that use via,
// signer or the generator manage, because those need the canisters' principals.
func (w *Workload) For(modules []Module) (*Workload, error) { return w.bind(modules, nil) }

// bind is For, with the canisters' principals if they are known.
func (w *Workload) bind(modules []Module, principals map[string][]byte) (*Workload, error) {
	fitted := *w
	fitted.principals = principals
	fitted.interfaces, fitted.callers = make(map[string]*candid.Description), make(map[string][]byte)
	fitted.goPackages = make(map[string]*Module)
	for _, m := range modules {
		fitted.callers[m.Name] = m.Caller
		if m.Interface != nil {
			fitted.interfaces[m.Name] = m.Interface
		}
		if m.Interface != nil && m.goPackage {
			fitted.goPackages[m.Name] = &m
		}
	}
	fitted.blocks = slices.Clone(w.blocks)
	for i := range fitted.blocks {
		parts := slices.Clone(w.blocks[i].parts)
		for j := range parts {
			if err := fitted.bindPart(&parts[j], modules); err != nil {
				return nil, fmt.Errorf("workload %s, line %d: %w", w.name, parts[j].line, err)
			}
		}
		fitted.blocks[i].parts = parts
	}
	return &fitted, nil
}

// bindPart checks a line against the modules, and gives a generator of management calls its module and principals.
func (w *Workload) bindPart(p *part, modules []Module) error {
	if err := w.checkRoute(p, modules); err != nil {
		return err
	}
	for _, m := range calledBy(p.source) {
		if err := w.check(m, modules); err != nil {
			return err
		}
	}
	if s, manages := p.source.(*manageSource); manages {
		p.source = s.bind(w, p.route, modules)
	}
	return nil
}

func (w *Workload) check(m Message, modules []Module) error {
	m.Method = w.exported(m)
	i := slices.IndexFunc(modules, func(module Module) bool { return module.Name == m.Canister })
	if m.Change == 0 && m.Canister != fsm.ManagementCanister && i >= 0 && modules[i].Wasm != nil && !modules[i].exports(m) {
		return wording.Errorf("canister %s exports no %s %q: it has %s", m.Canister, kindOf(m), m.Method,
			textfile.Escape(modules[i].methods(), ""))
	}
	arg, err := w.encoded(m)
	if err == nil && m.form == asArgs {
		err = w.goPackages[m.Canister].checkJSON(m.Method, arg)
	}
	if err != nil {
		return fmt.Errorf("argument of %s: %w", m.Title(), err)
	}
	return nil
}

// exported returns the exported name of a message's method. That of a Go package may be written as in its source.
func (w *Workload) exported(m Message) string {
	d := w.interfaces[m.Canister]
	if d == nil || w.goPackages[m.Canister] == nil || d.Methods[m.Method] != nil {
		return m.Method
	}
	if name := metadata.ExportedName(m.Method); d.Methods[name] != nil {
		return name
	}
	return m.Method
}

// encoded returns the bytes of a message's argument, encoding it if it is Candid text or a Go package's JSON.
func (w *Workload) encoded(m Message) ([]byte, error) {
	if m.form == asArgs {
		module := w.goPackages[m.Canister]
		if module == nil || module.Interface.Methods[m.Method] == nil {
			return nil, errors.New(`"args" is only for the methods of a Go package: use "text"`)
		}
		return module.CallArgument(m.Method, string(m.Arg))
	}

	if m.form != asText || w.interfaces[m.Canister] == nil {
		return m.Arg, nil
	}
	method, text := w.interfaces[m.Canister].Methods[m.Method], strings.TrimSpace(string(m.Arg))
	switch {
	case method == nil:
	case candid.IsText(text):
		return candid.Encode(text, method.Args)
	case w.goPackages[m.Canister] != nil && !candidjson.IsEncoded(m.Arg):
		return candidjson.Encode(candidjson.QuoteEntry(w.interfaces[m.Canister], m.Method, text), method.Args)
	}
	return m.Arg, nil
}

// OnlyQueries reports whether every message of the workload is a query.
func (w *Workload) OnlyQueries() bool {
	for _, b := range w.blocks {
		for _, p := range b.parts {
			called := calledBy(p.source)
			if len(called) == 0 || slices.ContainsFunc(called, func(m Message) bool { return !m.Query }) {
				return false
			}
		}
	}
	return true
}

// Methods returns a message without an argument for each method that the workload can call.
func (w *Workload) Methods() (all []Message) {
	seen := map[[2]string]bool{}
	for _, b := range w.blocks {
		for _, p := range b.parts {
			for _, m := range calledBy(p.source) {
				if key := [2]string{m.Canister, w.exported(m)}; !seen[key] {
					seen[key] = true
					all = append(all, Message{Canister: key[0], Method: key[1], Query: m.Query})
				}
			}
		}
	}
	return all
}

func kindOf(m Message) string {
	if m.Query {
		return "query method"
	}
	return "method"
}

// exports reports whether the module can serve the call. An update call may name an update or a query method.
func (m *Module) exports(call Message) bool {
	if slices.Contains(m.Queries, call.Method) {
		return true
	}
	if call.Query {
		return slices.Contains(m.composites, call.Method)
	}
	return slices.Contains(m.Updates, call.Method)
}

// methods lists the module's methods for an error message.
func (m *Module) methods() string {
	all := slices.Concat(m.Updates, m.Queries, m.composites)
	names := metadata.NamesOfInterface(m.goInterface)
	for i := range all {
		all[i] = names.Method(all[i])
	}

	const most = 20
	switch {
	case len(all) == 0:
		return "none"
	case len(all) > most:
		return strings.Join(all[:most], ", ") + fmt.Sprintf(" and %d more", len(all)-most)
	}
	return strings.Join(all, ", ")
}

// calledBy returns a sample message for each method that a line can call.
func calledBy(source messageSource) (out []Message) {
	switch s := source.(type) {
	case fixedSource:
		return []Message{s.fixed}
	case *manageSource:
		for _, method := range s.methods {
			out = append(out, Message{Canister: fsm.ManagementCanister, Method: method, Query: s.query})
		}
	case *seededGenerator:
		var calls []generatedCall // the calls that it can generate
		if s.readFraction < 1 {
			calls = append(calls, s.write)
		}
		if s.readFraction > 0 {
			calls = append(calls, s.read)
		}
		for _, call := range calls {
			for _, method := range call.methods {
				sample := call.argument.fill(&s.values, 0, newRandomChoices(0))
				out = append(out, Message{Canister: call.canister, Method: method, Query: call.query, Arg: sample,
					form: call.form})
			}
		}
	}
	return out
}
