package callprint

import (
	"cmp"
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/contract"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Printer formats the calls of one Go program.
type Printer struct {
	names    metadata.Names
	service  *candid.Description // with the names in the source, or nil
	commands command.Methods
	style    calltext.Style
	fsm      *metadata.FSM // nil unless the program is a raft.FSM
	// fromJSON has the methods under their exported names. It is nil unless calls in JSON are respelled.
	fromJSON map[string]*candid.Method
	// contract is nil unless the program is a Go package. isGuess is set if its module has none.
	contract func() (c *contract.Contract, isGuess bool)
}

// New returns the Printer of a module that was built from a Go package. shared is its interface, which is not changed.
func New(wasm []byte, shared *candid.Description) Printer {
	sections := gostate.CustomSections(wasm)
	p := Printer{names: metadata.ParseNames(sections[metadata.NamesSection]), fsm: gostate.FSMOf(wasm)}
	p.style.Go = true
	did := string(sections[program.PublicSection+"candid:service"])
	p.contract = sync.OnceValues(func() (*contract.Contract, bool) {
		if c := contract.Parse(sections[contract.Section]); c != nil {
			return c, false
		}
		return cmp.Or(contract.OfInterface(did), new(contract.Contract)), true
	})

	// Renaming changes a description, so it needs its own.
	if service, err := candid.Parse(did); err == nil {
		p.commands = command.Of(wasm, shared)
		p.style.ConstantName = new(hints.InSections(sections, service)).ConstantName
		p.names.Rename(service)
		p.service = service
	}
	return p
}

// Of returns the Printer of a binary in any language.
func Of(wasm []byte) Printer {
	sections := gostate.CustomSections(wasm)
	service, err := candid.Parse(string(sections[program.PublicSection+"candid:service"]))
	if err != nil {
		return Printer{}
	}
	if _, isGo := sections[program.PublicSection+program.GoMetadata]; !isGo {
		return Printer{service: service}
	}
	return New(wasm, service)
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

// WholeReply formats a reply as its result in JSON, or its error. Unlike Reply it cuts nothing, so replies can be
// compared.
func (p Printer) WholeReply(method string, reply []byte) string {
	if m := p.signature(method); m != nil {
		switch result, failure, err := candidjson.Result(reply, m.Results); {
		case failure != "":
			return "error: " + failure
		case err == nil:
			return string(result)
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
