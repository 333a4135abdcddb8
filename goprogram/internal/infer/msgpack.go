package infer

import (
	"cmp"
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// MessagePack has several libraries in Go, which differ in their struct tags and in the types that decode themselves.
// This file finds out which library and options a program uses, and models their calls for a walk (walk.go).

// library is a family of MessagePack decoders that treat Go's types alike.
type library uint8

const (
	noLibrary library = iota
	oldCodec          // hashicorp/go-msgpack v0, and Consul's copy of it
	newCodec          // its later versions, and ugorji/go/codec
	vmihailenco4
	vmihailenco5
)

// Like jsonPackage, these patterns also match a copy below another path, such as Consul's. They miss a fork that has
// changed these names, whose calls then count as those of an unknown format.
var (
	codecPackage       = regexp.MustCompile(`/(go-msgpack(/v\d+)?|ugorji/go)/codec$`)
	vmihailencoPackage = regexp.MustCompile(`/vmihailenco/msgpack(/v\d+)?$`)
)

// libraryOf returns the family that a package belongs to, or noLibrary.
func libraryOf(pkg *types.Package) library {
	switch path := pkg.Path(); {
	case codecPackage.MatchString(path) && pkg.Scope().Lookup("TypeInfos") == nil: // v0 and v1 share a path
		return oldCodec
	case codecPackage.MatchString(path):
		return newCodec
	case vmihailencoPackage.MatchString(path) && strings.HasSuffix(path, "/v5"):
		return vmihailenco5
	case vmihailencoPackage.MatchString(path):
		return vmihailenco4
	}
	return noLibrary
}

func (l library) isCodec() bool { return l == oldCodec || l == newCodec }

// dialect is a library, with the options that change what it accepts.
type dialect struct {
	library
	// tags has the keys of the struct tags that name a field, separated by spaces. The first key that a field has
	// counts.
	tags string
	// binaryTime is set if a time.Time is read by its UnmarshalBinary.
	binaryTime bool
}

// dialectOf returns the dialect of a new decoder of the library l.
func (p *Program) dialectOf(l library) dialect {
	switch l {
	case oldCodec:
		return dialect{library: l, tags: "codec", binaryTime: true}
	case newCodec:
		return dialect{library: l, tags: cmp.Or(p.handleOptions.tags, "codec json"),
			binaryTime: p.handleOptions.binaryTime}
	}
	return dialect{library: l, tags: "msgpack"}
}

// directiveDialect returns the dialect for a //lockstep:command directive. No call shows the library, so it takes the
// nearest one among the imports of the type's package and of the directive's.
func (p *Program) directiveDialect(d Directive) dialect {
	if d.Format != command.MessagePack {
		return dialect{}
	}

	var packages []*types.Package
	if named, ok := pointee(d.Type).(*types.Named); ok && named.Obj().Pkg() != nil {
		packages = append(packages, named.Obj().Pkg())
	}
	packages = ordered.Add(packages, d.Package)

	for i := 0; i < len(packages); i++ {
		if l := libraryOf(packages[i]); l != noLibrary {
			return p.dialectOf(l)
		}
		packages = ordered.Add(packages, packages[i].Imports()...)
	}
	return p.dialectOf(newCodec)
}

// findHandleOptions records the options that the program sets on any codec.MsgpackHandle. A walk cannot tell handles
// apart, since it does not follow assignments to fields.
func (p *Program) findHandleOptions() {
	for n := range gosource.Nodes[ast.Node](p.Files...) {
		switch n := n.(type) {
		case *ast.AssignStmt:
			field, ok := n.Lhs[0].(*ast.SelectorExpr)
			if ok && p.isWithinHandle(field.X) {
				p.setHandleOption(field.Sel, n.Rhs[0])
			}
		case *ast.CompositeLit:
			if !isMsgpackHandle(p.Info.TypeOf(n)) {
				continue
			}
			for pair := range gosource.Nodes[*ast.KeyValueExpr](n) {
				p.setHandleOption(pair.Key, pair.Value)
			}
		}
	}
}

// isWithinHandle reports whether e is a MsgpackHandle, or a field of one such as h.BasicHandle.
func (p *Program) isWithinHandle(e ast.Expr) bool {
	field, isField := e.(*ast.SelectorExpr)
	return isMsgpackHandle(p.Info.TypeOf(e)) || isField && p.isWithinHandle(field.X)
}

func isMsgpackHandle(t types.Type) bool { return t != nil && typeName(t) == "MsgpackHandle" }

// setHandleOption records the assignment of v to a field of a handle, if that field changes the dialect.
func (p *Program) setHandleOption(field, v ast.Expr) {
	switch types.ExprString(field) {
	case "TimeNotBuiltin":
		p.handleOptions.binaryTime = p.handleOptions.binaryTime || p.mayBeTrue(v)
	case "TypeInfos": // as in codec.NewTypeInfos([]string{"codec"})
		call, ok := v.(*ast.CallExpr)
		if !ok || len(call.Args) != 1 {
			return
		}
		if list, ok := call.Args[0].(*ast.CompositeLit); ok {
			p.handleOptions.tags = p.joinConstants(list.Elts)
		}
	}
}

func (p *Program) mayBeTrue(e ast.Expr) bool {
	known := p.Info.Types[e].Value
	return known == nil || known.String() == "true"
}

// joinConstants returns the values of the constants in a list, separated by spaces.
func (p *Program) joinConstants(list []ast.Expr) string {
	var texts []string
	for _, e := range list {
		if c, ok := p.constantOf(e); ok {
			texts = append(texts, c.text())
		}
	}
	return strings.Join(texts, " ")
}

// callMsgpack models a function of a MessagePack library whose first argument has bytes of the input. Its results are
// those of callLibrary.
func (w *walk) callMsgpack(fn *types.Func, args tuple, e *ast.CallExpr) (result value, known bool) {
	l := libraryOf(fn.Pkg())
	s := &stream{input: streamOf(args[0]).input, format: command.MessagePack, dialect: w.dialectOf(l)}

	// Package codec reads other formats with other handles. A string must be UTF-8, which MessagePack is not.
	hasHandle := len(args) == 2 && (isMsgpackHandle(w.argumentType(e, 1)) || isMsgpackHandle(dynamicType(args[1])))
	isSupported := (hasHandle || !l.isCodec()) && isByteSlice(pointee(s.at.typ))

	switch name := fn.Name(); {
	case isSupported && strings.HasPrefix(name, "NewDecoder"):
		return s, true
	case isSupported && name == "Unmarshal" && len(args) == 2:
		w.decode(s, args[1], w.argumentType(e, 1))
		return nil, true
	case decodingName.MatchString(name) || strings.HasPrefix(name, "Reset"):
		w.noteUnknownDecoder(fn.Pkg().Name() + "." + name)
	}
	return nil, false
}

// callMsgpackDecoder models a method of a decoder other than Decode: an option, or a read that no form can describe.
func (w *walk) callMsgpackDecoder(s *stream, method string, e *ast.CallExpr) value {
	switch {
	case method == "UseJSONTag" && slices.ContainsFunc(e.Args, w.mayBeTrue):
		s.dialect.tags = "msgpack json"
	case method == "SetCustomStructTag":
		s.dialect.tags = "msgpack " + w.joinConstants(e.Args)
	case strings.HasPrefix(method, "Decode") || method == "Query" || method == "Skip":
		w.noteUnknownDecoder("msgpack." + method)
		w.escape(s)
	}

	// Some options return the decoder.
	if typeName(w.typeOf(e)) == "Decoder" {
		return s
	}
	return nil
}
