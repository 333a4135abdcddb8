package infer

import (
	"cmp"
	"go/ast"
	"go/types"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// A walk (walk.go) does not enter libraries. This file models the calls that matter: those that wrap the input's bytes
// in a reader, and those that decode them. A decoder's call gives the bytes a format and a type.

// The packages whose Unmarshal and NewDecoder read a format. Most libraries for JSON copy the standard one's functions.
//
// They are patterns, and not in the table of package library, since servers use forks and copies that no table can
// list. They err towards a format: a package that is only named like a decoder gives forms that the program refuses.
var (
	jsonPackage     = regexp.MustCompile(`(^|[/-])json([/-]|$)|jsoniter|/sonic$`)
	protobufPackage = regexp.MustCompile(`/protobuf/proto$`)
)

// formatOf returns the format that the package with an import path decodes, or "".
func formatOf(path string) command.Format {
	switch {
	case path == "encoding/gob":
		return command.Gob
	case protobufPackage.MatchString(path):
		return command.Protobuf
	case jsonPackage.MatchString(path):
		return command.JSON
	case codecPackage.MatchString(path) || vmihailencoPackage.MatchString(path):
		return command.MessagePack
	}
	return ""
}

var (
	// readers are the functions that return a reader of their argument.
	readers = []string{"bytes.NewReader", "bytes.NewBuffer", "bytes.NewBufferString", "strings.NewReader",
		"bufio.NewReader", "io.LimitReader"}
	// identityFuncs are treated as returning their argument, which they do for the values that a form has.
	identityFuncs = []string{"bytes.Clone", "slices.Clone", "strings.Clone", "bytes.TrimSpace", "strings.TrimSpace",
		"strings.ToLower", "strings.ToUpper"}
	// decodingName matches the decoders of unsupported formats, so that the user learns why there is no form. A
	// function that is only named like one gives that remark wrongly.
	decodingName = regexp.MustCompile(`^(Must)?(Unmarshal|Decode|Deserialize)(Bytes|From\w+)?$|^NewDecoder(Bytes)?$`)
	// convertingName matches the functions that decompress bytes, or read them from a text. Their result is
	// followed only to name them if it reaches a decoder. Another name loses that remark.
	convertingName = regexp.MustCompile(`^(Decode|Decompress|NewReader)`)
	// textPackage matches the packages whose Decode only converts bytes.
	textPackage = regexp.MustCompile(`^(unicode/|encoding/(base\d+|hex|pem)$)`)
)

// callLibrary models the calls that decode or wrap bytes. known is false if the call e of f is none of them.
func (w *walk) callLibrary(f *funcValue, args tuple, e *ast.CallExpr) (result value, known bool) {
	fn := f.declared
	if fn == nil || fn.Pkg() == nil {
		return nil, false
	}

	// A generated method of a protobuf message is modeled even if it is in the user's source. Any other function of the
	// user's is left to invoke.
	if result, known = w.callGenerated(f, args); known || w.FuncDecl(fn) != nil {
		return result, known
	}
	if s, ok := f.receiver.(*stream); ok {
		return w.callStream(s, fn.Name(), args, e), true
	}
	if len(args) == 0 {
		return nil, false
	}

	name, format := fn.FullName(), formatOf(fn.Pkg().Path())
	w.noteParser(name, args)
	source := streamOf(args[0])
	switch {
	case name == "encoding/gob.Register" || name == "encoding/gob.RegisterName":
		w.register(args, e)
		return nil, true
	case slices.Contains(identityFuncs, name):
		return args[0], true
	case format == command.JSON && strings.HasPrefix(fn.Name(), "Marshal") && untypedJSON(args[0]) != nil:
		return tuple{input{at: w.reencode(untypedJSON(args[0]))}, nil}, true

	// In the cases after this one, the first argument has bytes of the input.
	case source == nil:
		return w.callWithConverted(format, args)
	case slices.Contains(readers, name):
		return source, true
	case libraryOf(fn.Pkg()) != noLibrary:
		return w.callMsgpack(fn, args, e)
	case format != "" && fn.Name() == "NewDecoder":
		return &stream{input: source.input, format: format}, true
	case format != "" && strings.HasPrefix(fn.Name(), "Unmarshal") && len(args) >= 2:
		w.decode(&stream{input: source.input, format: format}, args[1], w.argumentType(e, 1))
		return nil, true
	case fn.Pkg().Path() == "encoding/binary":
		return w.callBinary(fn, source.input)
	case decodingName.MatchString(fn.Name()) && !textPackage.MatchString(fn.Pkg().Path()) && !w.speculative:
		w.noteUnknownDecoder(fn.Pkg().Name() + "." + fn.Name())
	case convertingName.MatchString(fn.Name()):
		w.escape(args)
		return convertedBytes{fn.Pkg().Name() + "." + fn.Name()}, true
	}
	return nil, false
}

// callWithConverted models a library's call whose first argument has no bytes of the input. If it has converted ones,
// such as decompressed bytes, they are followed to a decoder, so that the remark can name the conversion.
func (w *walk) callWithConverted(format command.Format, args tuple) (result value, known bool) {
	c, ok := args[0].(convertedBytes)
	if !ok {
		return nil, false
	}

	if format != "" {
		w.noteUnknownDecoder(c.by)
	}
	w.escape(args)
	return c, true
}

// noteUnknownDecoder records that the named function decodes bytes of the input in a way that no form can describe.
func (w *walk) noteUnknownDecoder(name string) {
	if !w.speculative {
		w.unknownDecoder = cmp.Or(w.unknownDecoder, name)
	}
}

// argumentType returns the type of argument i of a call, or nil if one call supplies all arguments.
func (w *walk) argumentType(e *ast.CallExpr, i int) types.Type {
	if i >= len(e.Args) {
		return nil
	}
	return w.typeOf(e.Args[i])
}

// streamOf returns a reader of v, or nil unless v has bytes of the input.
func streamOf(v value) *stream {
	switch v := v.(type) {
	case *stream:
		return v
	case input:
		if isBytes(pointee(v.at.typ)) {
			return &stream{input: v}
		}
	}
	return nil
}

// callGenerated models the methods that generators write for a protobuf message: its getters, and Unmarshal.
func (w *walk) callGenerated(f *funcValue, args tuple) (result value, known bool) {
	receiver := f.declared.Signature().Recv()
	if receiver == nil || !f.bound || !HasProtobufTags(pointee(receiver.Type())) {
		return nil, false
	}

	name := f.declared.Name()
	if field := fieldNamed(receiver.Type(), strings.TrimPrefix(name, "Get")); field != nil && len(args) == 0 {
		return w.field(f.receiver, field), true
	}
	if field, isGetter := strings.CutPrefix(name, "Get"); isGetter && len(args) == 0 {
		if v := w.oneofField(f.receiver, receiver.Type(), field); v != nil {
			return v, true
		}
	}
	if isDecoder := (name == "Unmarshal" || name == "UnmarshalVT") && len(args) == 1; isDecoder {
		if source := streamOf(args[0]); source != nil {
			w.decode(&stream{input: source.input, format: command.Protobuf}, f.receiver, receiver.Type())
			return nil, true
		}
	}
	return nil, false
}

// HasProtobufTags reports whether t is a struct that a generator of protobuf messages has written.
func HasProtobufTags(t types.Type) bool {
	s, ok := t.Underlying().(*types.Struct)
	for i := 0; ok && i < s.NumFields(); i++ {
		if tag := reflect.StructTag(s.Tag(i)); tag.Get("protobuf")+tag.Get("protobuf_oneof") != "" {
			return true
		}
	}
	return false
}

// callStream models a method of a reader or a decoder over the input.
func (w *walk) callStream(s *stream, method string, args tuple, e *ast.CallExpr) value {
	switch {
	case (method == "Decode" || method == "MustDecode") && s.format != "" && len(args) == 1:
		w.decode(s, args[0], w.argumentType(e, 0))
		s.index++
	case s.format == command.MessagePack:
		return w.callMsgpackDecoder(s, method, e)
	case method == "ReadByte":
		kind := w.readHeader(s.input, header{width: 1})
		s.offset++
		return tuple{kind, nil}
	case method == "Bytes" || method == "String":
		return s.input
	case s.format == "" && method != "Len": // a decoder's other methods are options
		w.parsesBytes = true
		w.escape(append(tuple{s}, args...))
	}
	return nil
}

// callBinary models a function of encoding/binary. One such as BigEndian.Uint16 reads a header.
func (w *walk) callBinary(fn *types.Func, in input) (result value, known bool) {
	w.parsesBytes = true
	bits, err := strconv.Atoi(strings.TrimPrefix(fn.Name(), "Uint"))
	if err != nil || fn.Signature().Recv() == nil {
		return nil, false
	}
	isBigEndian := typeName(fn.Signature().Recv().Type()) == "bigEndian"
	return w.readHeader(in, header{width: bits / 8, bigEndian: isBigEndian}), true
}

// decode models the decoding of a stream's next value into the variable that target points to. The variable then holds
// a new part of the input. static is the type of target in the source, or nil.
func (w *walk) decode(s *stream, target value, static types.Type) {
	if w.speculative {
		w.escape(s)
		return
	}

	// An interface or a pointer that holds a pointer is filled through that.
	variable, _ := target.(*cell)
	for range 2 {
		if inner, ok := contents(target).(*cell); ok && variable != nil {
			variable, target = inner, inner
		}
	}

	// If the walk has lost the variable, the static type still gives the command's type. All of it then counts as read.
	if variable == nil && static != nil && gotypes.IsPointer(static) {
		variable = &cell{typ: static, escaped: true}
	}
	if variable == nil || !isDecodable(pointee(variable.typ), s.format) {
		w.untypedDecodes = ordered.Add(w.untypedDecodes, s.at)
		w.escape(s)
		return
	}

	// The encoding of a type that decodes itself is unknown.
	t := pointee(variable.typ)
	if own := s.dialect.ownDecoder(t); own != nil && wellKnown(t) == "" && !isRawMsgpack(t) {
		w.noteUnknownDecoder(typeName(t) + "." + own.Name())
		w.escape(s)
		return
	}

	at := s.at.decodedAs(t, decoding{format: s.format, dialect: s.dialect, offset: s.offset, index: s.index})
	w.addDecoded(at)
	if variable.escaped {
		w.markEscaped(at)
	}
	w.escape(variable.value)
	variable.value = input{at: at}
}

// isDecodable reports whether the type t says what a decoder of the format accepts.
func isDecodable(t types.Type, format command.Format) bool {
	if _, isParameter := t.(*types.TypeParam); isParameter {
		return false
	}
	if format == command.Protobuf {
		return gotypes.IsStruct(t)
	}

	// JSON decodes into an interface with methods only if that holds a pointer, which the walk did not see.
	methods, isInterface := t.Underlying().(*types.Interface)
	return !isInterface || format == command.Gob || format == command.JSON && methods.NumMethods() == 0
}

// register models gob.Register and gob.RegisterName, which add a type that an interface may hold.
func (w *walk) register(args tuple, e *ast.CallExpr) {
	t := w.argumentType(e, len(args)-1)
	if t != nil && types.IsInterface(t) { // a helper's parameter
		if t = dynamicType(args[len(args)-1]); t != nil {
			if _, isPointer := args[len(args)-1].(*cell); isPointer {
				t = types.NewPointer(t)
			}
		}
	}
	if t == nil {
		return
	}

	// Register names a defined type after its package's path, and any other as package reflect prints it.
	name := gotypes.QualifiedName(t)
	if given, ok := args[0].(constant); ok && len(args) == 2 {
		name = given.text()
	} else if name == "" {
		name = types.TypeString(t, (*types.Package).Name)
	}

	if !slices.ContainsFunc(w.registered, func(r registration) bool { return r.name == name }) {
		w.registered = append(w.registered, registration{name, t})
	}
}
