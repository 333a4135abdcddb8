package gobuild

import (
	"go/constant"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/internal/infer"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// commandFinder finds the commands that a program's methods decode from their arguments, as the Apply of a raft.FSM
// decodes JSON from the data of a log entry. A search needs their forms to generate arguments that decode.
type commandFinder struct {
	*gosource.Code
	*diagnostics
	classifier *typeClassifier
	// fsm is the raft.FSM that is the program, or nil.
	fsm *raftfsm.Machine
}

func newCommandFinder(s *source) *commandFinder {
	return &commandFinder{Code: s.Code, diagnostics: &s.diagnostics, classifier: &s.classifier, fsm: s.fsm}
}

// findCommands describes the commands that the program's methods decode from their arguments.
func (f *commandFinder) findCommands(p *program) {
	// The module decodes no command itself, so it need not know their oneofs.
	defer func(known []*types.Named) { f.classifier.oneofs = known }(slices.Clone(f.classifier.oneofs))
	examples := func(parser types.Object) []string { return parserExamples(f.Code, parser) }
	program := infer.New(infer.Source{Code: f.Code, Constructor: p.constructor,
		Examples: examples, OneofCases: f.classifier.oneofCases, IsJSONValue: f.classifier.isJSONValue})

	p.commands = command.Methods{}
	for _, m := range p.methods {
		directives := p.directed[m.fn.Origin()]
		for _, d := range directives {
			if !program.Carries(d) {
				f.refuse(m.fn.Pos(), "//lockstep:command: %s cannot carry the type %s", d.Format, f.TypeName(d.Type))
			}
		}

		var found *command.Method
		if directives == nil {
			found = f.inferCommands(program, m)
		} else if found = program.Directed(m.fn, gotypes.Params(m.fn), directives); found == nil {
			f.refuse(m.fn.Pos(), "%s has //lockstep:command, but no parameter that is a []byte or a string", m.fn.Name())
		}

		// A token is encoded to pass through URLs.
		isToken := found != nil && found.Forms == nil && strings.Contains(found.Unknown, "base64") && takesToken(m)
		if found != nil && !isToken {
			p.commands[m.name] = found
		}
	}
}

// inferCommands returns the commands that m decodes, or nil.
func (f *commandFinder) inferCommands(program *infer.Program, m method) *command.Method {
	if m.isGuessed || m.fn == skipToIndex {
		return nil
	}
	found := program.Method(m.fn, gotypes.Params(m.fn))
	if f.fsm == nil || f.fsm.ApplyBatch == nil || m.kind != update {
		return found
	}

	// Apply takes the same commands as ApplyBatch, and a walk through it loses less. But Raft never calls it, so it may
	// be a stub.
	apply := adapterMethod(f.Code, "ApplyAlone")
	alone := program.Method(apply, gotypes.Params(apply))
	if alone == nil || found != nil && len(found.Forms) > len(alone.Forms) {
		return found
	}
	return alone
}

// tokenName matches the names of values that a program has issued itself, and that are opaque to its clients. Its
// only effect is that a method which decodes base64 is not listed as one with commands of an unknown format.
var tokenName = regexp.MustCompile(`(?i)(token|cursor|continuation)$`)

// takesToken reports whether all that m could decode is a page token or the like. The search takes those from replies.
// Any string of a query may be one.
func takesToken(m method) bool {
	found := false
	for _, param := range gotypes.Params(m.fn) {
		holders := []*types.Var{param}
		if request, ok := gotypes.WithoutPointer(param.Type()).Underlying().(*types.Struct); ok {
			holders = slices.Collect(request.Fields())
		}

		for _, v := range holders {
			isToken := tokenName.MatchString(v.Name())
			if gotypes.IsBytes(v.Type()) && !isToken {
				return false
			}
			found = found || isToken || m.kind == query && gotypes.IsBasicWith(v.Type(), types.IsString)
		}
	}
	return found
}

var commandFormats = []command.Format{command.JSON, command.Gob, command.Protobuf, command.MessagePack}

const commandSyntax = "want //lockstep:command FORMAT TYPE, where FORMAT is json, gob, protobuf or msgpack. " +
	"If a byte before the encoding says its kind, add that constant"

// readCommand parses the words of a directive //lockstep:command, which stands at pos in pkg.
func (r *directiveReader) readCommand(pkg *types.Package, pos token.Pos,
	words []string) (d infer.Directive, ok bool) {
	d.Package = pkg
	if len(words) > 0 {
		d.Format = command.Format(strings.ToLower(words[0]))
	}
	isFormat := slices.Contains(commandFormats, d.Format)
	if len(words) < 2 || len(words) > 3 || !isFormat {
		r.refuse(pos, commandSyntax)
		return d, false
	}

	named, err := types.Eval(r.Fset, pkg, pos, words[1])
	if err != nil || !named.IsType() {
		r.refuse(pos, "//lockstep:command: %s is no type in this file", words[1])
		return d, false
	}
	d.Type = gotypes.WithoutPointer(named.Type)
	if generic, ok := d.Type.(*types.Named); ok && generic.TypeParams().Len() > generic.TypeArgs().Len() {
		r.refuse(pos, "//lockstep:command: %s needs its type arguments", words[1])
		return d, false
	}
	if d.Format == command.Protobuf && !infer.HasProtobufTags(d.Type) && !gotypes.IsMessage(d.Type) {
		r.refuse(pos, "//lockstep:command: %s is no protobuf message", words[1])
		return d, false
	}
	if len(words) == 2 {
		return d, true
	}

	kind, err := types.Eval(r.Fset, pkg, pos, "byte("+words[2]+")")
	if err != nil || kind.Value == nil {
		r.refuse(pos, "//lockstep:command: %s is no constant from 0 to 255", words[2])
		return d, false
	}
	n, _ := constant.Uint64Val(kind.Value)
	d.Kind, d.KindName = new(byte(n)), words[2]
	return d, true
}
