package goterms

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/goprogram/calltext"
	"github.com/lockstep-raft/lockstep/internal/goprogram/candidjson"
	"github.com/lockstep-raft/lockstep/internal/goprogram/command"
	"github.com/lockstep-raft/lockstep/internal/goprogram/gonames"
	"github.com/lockstep-raft/lockstep/internal/goprogram/gostate"
	"github.com/lockstep-raft/lockstep/internal/goprogram/hints"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
)

// Terms has the names of each Go program, by the program's name. Empty Terms change no text.
type Terms map[string]gonames.Names

// Of returns the terms of those modules that are Go packages.
func Of(modules ...workload.Module) Terms {
	t := Terms{}
	for _, m := range modules {
		if m.IsGoPackage() {
			t[m.Name] = gonames.Parse(gostate.CustomSections(m.Wasm)[metadata.NamesSection])
		}
	}
	return t
}

// IsGo reports whether the named program is a Go package.
func (t Terms) IsGo(name string) bool {
	_, ok := t[name]
	return ok
}

// Printer formats the calls of one Go program.
type Printer struct {
	names    gonames.Names
	service  *candid.Description // with the names in the source, or nil
	commands command.Methods
	style    calltext.Style
	fsm      *metadata.FSM // nil unless the program is a raft.FSM
	// fromJSON has the methods under their exported names. It is nil unless calls in JSON are respelled.
	fromJSON map[string]*candid.Method
}

// NewPrinter returns the Printer of a module that was built from a Go package.
func NewPrinter(m *workload.Module) Printer {
	sections := gostate.CustomSections(m.Wasm)
	p := Printer{names: gonames.Parse(sections[metadata.NamesSection]), fsm: gostate.FSMOf(m.Wasm)}
	p.style.Go = true

	// Renaming changes a description, and m.Interface is shared.
	if service, err := candid.Parse(string(sections[program.PublicSection+"candid:service"])); err == nil {
		p.commands = command.Of(m.Wasm, m.Interface)
		p.style.ConstantName = new(hints.InSections(sections, service)).ConstantName
		p.names.Rename(service)
		p.service = service
	}
	return p
}

// PrinterOf returns the Printer of a binary in any language.
func PrinterOf(wasm []byte) Printer {
	sections := gostate.CustomSections(wasm)
	service, err := candid.Parse(string(sections[program.PublicSection+"candid:service"]))
	if err != nil {
		return Printer{}
	}
	if _, isGo := sections[program.PublicSection+program.GoMetadata]; !isGo {
		return Printer{service: service}
	}
	return NewPrinter(&workload.Module{Wasm: wasm, Interface: service})
}

// MethodName returns the name that an exported method has in the source.
func (p Printer) MethodName(method string) string {
	if !p.style.Go {
		return method
	}
	return p.names.Method(method)
}

// Call formats a call of an exported method, as in Acquire("L", "alice").
func (p Printer) Call(method string, arg []byte) string {
	text := p.commands[method].Text
	if p.fsm != nil && method == metadata.ApplyExport {
		text = p.commands[method].EntryText
	}
	if decoded := text(arg); decoded != "" {
		return calltext.Plain(p.names.Method(method)) + decoded
	}
	return p.style.Call(p.MethodName(method), p.respelledArg(method, arg), p.service)
}

// Reply formats a reply of an exported method.
func (p Printer) Reply(method string, reply []byte) string {
	return p.style.Reply(p.MethodName(method), p.respelledReply(method, reply), p.service)
}

// WholeReply formats a reply as the JSON of `cluster call`. Unlike Reply it cuts nothing, so replies can be compared.
func (p Printer) WholeReply(method string, reply []byte) string {
	if m := p.signature(method); m != nil {
		if text, err := candidjson.Decode(reply, m.Results); err == nil {
			return text
		}
	}
	return p.Reply(method, reply)
}

// Constructor formats the call of New with an install argument. It returns "" if New takes no arguments. For a
// raft.FSM, it returns the expression that creates it.
func (p Printer) Constructor(arg []byte) string {
	name := "New"
	if p.fsm != nil {
		parts, _ := candid.Parts(nil, arg)
		isGiven := func(part candid.Part) bool { return part.Type.Kind != candid.Opt }
		if !slices.ContainsFunc(parts, isGiven) {
			return p.fsm.Creation
		}
		name = p.fsm.Constructor
	}

	if p.service == nil || len(p.service.Init) == 0 {
		return ""
	}
	methods := map[string]*candid.Method{name: {Args: p.service.Init}}
	return calltext.Style{Go: true}.Call(name, arg, &candid.Description{Methods: methods})
}
