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

// findCommands sets p.commands. A method's //lockstep:command directives take the place of the inference.
func (f *commandFinder) findCommands(p *program) {
	// Only the user's code decodes commands, so the module need not register the oneofs that are found in them.
	defer func(known []*types.Named) { f.classifier.oneofs = known }(slices.Clone(f.classifier.oneofs))
	examples := func(parser types.Object) []string { return parserExamples(f.Code, parser) }
	program := infer.New(infer.Source{Code: f.Code, Constructor: p.constructor,
		Examples: examples, OneofCases: f.classifier.oneofCases, IsJSONValue: f.classifier.isJSONValue})

	p.commands = command.Methods{}
	for _, m := range p.methods {
		directives := p.commandDirectives[m.fn.Origin()]
		for _, d := range directives {
			if !program.CanEncode(d) {
				f.refuse(m.fn.Pos(), "//lockstep:command: %s cannot carry the type %s", d.Format, f.TypeName(d.Type))
			}
		}

		var found *command.Method
		if directives == nil {
			found = f.inferCommands(program, m)
		} else if found = program.MethodFromDirectives(m.fn, gotypes.Params(m.fn), directives); found == nil {
			f.refuse(m.fn.Pos(), "%s has //lockstep:command, but no parameter that is a []byte or a string",
				m.fn.Name())
		}

		// A page token is often in base64, so that it can pass through URLs. It is no command of an unknown format.
		isToken := found != nil && found.Forms == nil && strings.Contains(found.Unknown, "base64") && takesToken(m)
		if found != nil && !isToken {
			p.commands[m.name] = found
		}
	}
}

// inferCommands returns the commands that m decodes, or nil.
func (f *commandFinder) inferCommands(program *infer.Program, m method) *command.Method {
	if m.isInferredGetter || m.fn == skipToIndex {
		return nil
	}
	found := program.Method(m.fn, gotypes.Params(m.fn))
	if f.fsm == nil || f.fsm.ApplyBatch == nil || m.kind != update {
		return found
	}

	// The machine has ApplyBatch, which the adapter's Apply calls. The machine's own Apply takes the same commands, and
	// the inference follows it more easily. But Raft never calls that Apply, so it may be a stub: the result with more
	// forms wins.
	apply := adapterMethod(f.Code, "ApplyAlone")
	alone := program.Method(apply, gotypes.Params(apply))
	if alone == nil || (found != nil && len(found.Forms) > len(alone.Forms)) {
		return found
	}
	return alone
}

// tokenName matches the names of values that a program has issued itself, and that are opaque to its clients. Its
// only effect is that a method which decodes base64 is not listed as one with commands of an unknown format.
var tokenName = regexp.MustCompile(`(?i)(token|cursor|continuation)$`)

// takesToken reports whether the only input that m could decode is a page token or the like. A search takes such tokens
// from earlier replies. Any string parameter of a query may be one.
func takesToken(m method) bool {
	found := false
	for _, param := range gotypes.Params(m.fn) {
		// The fields of a request struct count as parameters.
		inputs := []*types.Var{param}
		if request, ok := gotypes.WithoutPointer(param.Type()).Underlying().(*types.Struct); ok {
			inputs = slices.Collect(request.Fields())
		}

		for _, v := range inputs {
			isToken := tokenName.MatchString(v.Name())
			if gotypes.IsBytes(v.Type()) && !isToken {
				return false
			}
			found = found || isToken || (m.kind == query && gotypes.IsBasicWith(v.Type(), types.IsString))
		}
	}
	return found
}

var commandFormats = []command.Format{command.JSON, command.Gob, command.Protobuf, command.MessagePack}

const commandSyntax = "want //lockstep:command FORMAT TYPE, where FORMAT is json, gob, protobuf or msgpack. " +
	"If a byte before the encoding says its kind, add that constant"

// readCommand parses the words of a //lockstep:command at pos in pkg: a format, a type, and an optional constant for
// the byte that precedes the encoding. If ok is false, it has recorded a refusal.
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

	// Evaluating at pos makes the imports of the directive's file visible.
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

	// The conversion makes the type checker refuse a constant that does not fit a byte.
	kind, err := types.Eval(r.Fset, pkg, pos, "byte("+words[2]+")")
	if err != nil || kind.Value == nil {
		r.refuse(pos, "//lockstep:command: %s is no constant from 0 to 255", words[2])
		return d, false
	}
	n, _ := constant.Uint64Val(kind.Value)
	d.Kind, d.KindName = new(byte(n)), words[2]
	return d, true
}
