package gotest

import (
	"encoding/binary"
	"fmt"
	"go/constant"
	"go/types"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// literals converts the arguments in Candid messages to Go expressions, for a test file in the program's own package.
// Each expression has the value that package codec would decode. literals also tracks the file's imports and names.
type literals struct {
	pkg *gobuild.Package
	// imported maps each import path of the file to its name there.
	imported map[string]string
	// taken has all names that the file declares.
	taken map[string]bool
	// standard lists the standard packages that the test imports for itself. pkg knows only those of the program.
	standard []string
	// testName is the name of the *testing.T.
	testName string
	// err is the first error. After it, the expressions are meaningless.
	err error

	// variables hold the values from replies that later calls need.
	variables []*replyVariable
	// references are the references of the call that is being written.
	references []ScenarioReference
	// isCommand is set if that call's argument is an encoded command, so that a referred value may be a substring.
	isCommand bool
}

// noteError keeps err if it is the first error. err may be nil.
func (l *literals) noteError(err error) {
	if l.err == nil {
		l.err = err
	}
}

// declare reserves and returns a name for the file: want, with a number if the package or the file already has that
// name.
func (l *literals) declare(want string) string {
	name := want
	for n := 2; l.taken[name] || l.pkg.Root.Types.Scope().Lookup(name) != nil; n++ {
		name = want + strconv.Itoa(n)
	}
	l.taken[name] = true
	return name
}

// importPackage imports a package, and returns its name in the file.
func (l *literals) importPackage(path, name string) string {
	if l.imported[path] == "" {
		l.imported[path] = l.declare(name)
	}
	return l.imported[path]
}

// std returns a reference such as time.Second to a member of the standard library, and imports its package.
func (l *literals) std(path, member string) string {
	l.standard = append(l.standard, path)
	return l.importPackage(path, path[strings.LastIndex(path, "/")+1:]) + "." + member
}

func (l *literals) qualifier(p *types.Package) string {
	if p == l.pkg.Root.Types {
		return ""
	}
	return l.importPackage(p.Path(), p.Name())
}

func (l *literals) typeText(t types.Type) string { return types.TypeString(t, l.qualifier) }

// importBlock returns the declaration of the imports, the standard library first.
func (l *literals) importBlock() string {
	var standard, others []string
	for _, path := range slices.Sorted(maps.Keys(l.imported)) {
		spec := strconv.Quote(path)
		if name := l.imported[path]; name != path[strings.LastIndex(path, "/")+1:] {
			spec = name + " " + spec
		}
		if l.pkg.IsStandard(path) || slices.Contains(l.standard, path) {
			standard = append(standard, spec)
		} else {
			others = append(others, spec)
		}
	}
	return "import (\n" + strings.Join(standard, "\n") + "\n\n" + strings.Join(others, "\n") + "\n)\n"
}

// arguments returns the argument list for a call of fn with the values in message, without the parentheses.
// withoutOptions leaves out the last parameter of fn.
func (l *literals) arguments(fn *types.Func, message []byte, withoutOptions bool) string {
	if codec.IsJSON(message) {
		return l.jsonArguments(fn, message, withoutOptions)
	}

	var sent []candid.Raw
	if len(message) > 0 {
		var err error
		sent, err = candid.Args(message)
		l.noteError(err)
	}

	var list []string
	params := gotypes.Params(fn)
	if len(params) < fn.Signature().Params().Len() {
		list = append(list, l.std("context", "Background()"))
	}
	if withoutOptions {
		params = params[:len(params)-1]
	}
	for i, p := range params {
		var arg candid.Raw // a missing pointer is nil
		if i < len(sent) {
			arg = sent[i]
		}
		list = append(list, l.value(p.Type(), arg))
	}

	if fn.Signature().Variadic() && !withoutOptions {
		list[len(list)-1] += "..."
	}
	return strings.Join(list, ", ")
}

// value returns an expression for the Candid value r that is assignable to t.
func (l *literals) value(t types.Type, r candid.Raw) string {
	if text, ok := clientjson.TextOf(r); ok {
		return l.jsonUnmarshaled(t, string(clientjson.ValueText(text)))
	}
	if expr := l.fromReply(t, r); expr != "" {
		return expr
	}

	basic, isBasic := t.Underlying().(*types.Basic)
	switch t := types.Unalias(t); {
	case l.err != nil:
		return ""
	case gotypes.IsNamed(t, "time", "Time"):
		return l.time(time.Unix(l.int64Field(r, "time.sec"), l.int64Field(r, "time.nsec")))
	case gotypes.IsNamed(t, "time", "Duration"):
		return l.duration(time.Duration(l.int64Field(r, "time.Duration")))
	case isBasic:
		return l.basic(t, basic, r)
	case gotypes.IsText(t) && !gotypes.EmbedsText(t):
		return "*" + l.unmarshaled(t, r)
	}

	switch u := t.Underlying().(type) {
	case *types.Pointer:
		return l.pointer(u, r)
	case *types.Slice:
		if gotypes.IsByteSlice(t) {
			bytes, err := r.Blob()
			l.noteError(err)
			return l.typeText(t) + "(" + strconv.Quote(string(bytes)) + ")"
		}
		return l.listLiteral(t, u.Elem(), r)
	case *types.Array:
		return l.listLiteral(t, u.Elem(), r)
	case *types.Map:
		return l.mapLiteral(t, u, r)
	case *types.Struct:
		return l.structLiteral(t, u, r)
	}
	return l.oneof(t, r)
}

// element is like value for an element of a composite literal, which need not repeat its type.
func (l *literals) element(t types.Type, r candid.Raw) string {
	text := l.value(t, r)
	if !strings.HasSuffix(text, "}") { // naming the type would import its package
		return text
	}
	if rest, ok := strings.CutPrefix(text, l.typeText(t)+"{"); ok {
		return "{" + rest
	}
	return text
}

// scalar returns the kind and the encoding of a number.
func (l *literals) scalar(r candid.Raw) (candid.Kind, []byte) {
	message := r.Message()
	parts, err := candid.Parts(nil, message)
	if err != nil || len(parts) == 0 {
		l.noteError(fmt.Errorf("an argument is invalid: %w", err))
		return candid.Null, nil
	}
	return parts[0].Type.Kind, message[parts[0].Start:parts[0].End]
}

func (l *literals) integer(r candid.Raw) constant.Value {
	kind, encoded := l.scalar(r)
	if isInteger := kind <= candid.Nat && kind >= candid.Int64; !isInteger {
		l.noteError(fmt.Errorf("an argument has a %v in the place of an integer", kind))
		return constant.MakeInt64(0)
	}
	return constant.Make(candid.Integer(kind, encoded))
}

// int64Field returns a field of the record for a time or a duration. A missing one is 0.
func (l *literals) int64Field(r candid.Raw, name string) int64 {
	f, sent := l.field(r, name)
	if !sent {
		return 0
	}
	n, _ := constant.Int64Val(l.integer(f))
	return n
}

// field returns a field of the record r, and whether the message has it.
func (l *literals) field(r candid.Raw, name string) (f candid.Raw, sent bool) {
	f, err := r.Field(name)
	l.noteError(err)
	return f, !reflect.ValueOf(f).IsZero()
}

// basic returns an expression for a bool, a string or a number.
func (l *literals) basic(t types.Type, basic *types.Basic, r candid.Raw) string {
	switch info := basic.Info(); {
	case info&types.IsBoolean != 0:
		b, err := r.Bool()
		l.noteError(err)
		return strconv.FormatBool(b)
	case info&types.IsString != 0:
		text, err := r.Text()
		l.noteError(err)
		return l.constantOr(t, constant.MakeString(text), strconv.Quote(text))
	case info&types.IsInteger != 0:
		n := l.integer(r)
		return l.constantOr(t, n, n.ExactString())
	}
	return l.float(t, r)
}

// constantOr returns the name of a constant of the defined type t that has the given value, or else literal.
func (l *literals) constantOr(t types.Type, value constant.Value, literal string) string {
	named, ok := t.(*types.Named)
	if !ok || named.Obj().Pkg() == nil {
		return literal
	}

	pkg := named.Obj().Pkg()
	for _, c := range gotypes.Constants(pkg, t) {
		if c.Val().ExactString() != value.ExactString() {
			continue
		}
		if pkg == l.pkg.Root.Types {
			return c.Name()
		}
		if c.Exported() && l.pkg.CanImport(pkg.Path()) {
			return l.qualifier(pkg) + "." + c.Name()
		}
	}
	return literal
}

func (l *literals) float(t types.Type, r candid.Raw) string {
	var x float64
	switch kind, encoded := l.scalar(r); kind {
	case candid.Float32:
		x = float64(math.Float32frombits(binary.LittleEndian.Uint32(encoded)))
	case candid.Float64:
		x = math.Float64frombits(binary.LittleEndian.Uint64(encoded))
	default:
		l.noteError(fmt.Errorf("an argument has a %v in the place of a float", kind))
	}

	bits := 64
	if t.Underlying().(*types.Basic).Kind() == types.Float32 {
		bits = 32
		x = float64(float32(x))
	}

	// Constants have neither these values nor a negative zero.
	var call string
	switch {
	case math.IsNaN(x):
		call = l.std("math", "NaN()")
	case math.IsInf(x, 0):
		call = l.std("math", fmt.Sprintf("Inf(%g)", math.Copysign(1, x)))
	case x == 0 && math.Signbit(x):
		call = l.std("math", "Copysign(0, -1)")
	default:
		return strconv.FormatFloat(x, 'g', -1, bits)
	}
	if types.Identical(t, types.Typ[types.Float64]) {
		return call
	}
	return l.typeText(t) + "(" + call + ")"
}

func (l *literals) time(t time.Time) string {
	if t = t.UTC(); t.Year() < 1 || t.Year() > 9999 {
		return l.std("time", fmt.Sprintf("Unix(%d, %d).UTC()", t.Unix(), t.Nanosecond()))
	}
	return l.std("time", fmt.Sprintf("Date(%d, %d, %d, %d, %d, %d, %d, %s)", t.Year(), t.Month(), t.Day(), t.Hour(),
		t.Minute(), t.Second(), t.Nanosecond(), l.std("time", "UTC")))
}

// duration writes d in its largest exact unit. A duration of over a second with a remainder of nanoseconds
// becomes a sum, such as "5*time.Second + 1*time.Nanosecond".
func (l *literals) duration(d time.Duration) string {
	if d == 0 {
		return "0"
	}
	for _, unit := range []struct {
		name   string
		length time.Duration
	}{{"Hour", time.Hour}, {"Minute", time.Minute}, {"Second", time.Second}, {"Millisecond", time.Millisecond}} {
		if d%unit.length == 0 {
			return fmt.Sprintf("%d*%s", d/unit.length, l.std("time", unit.name))
		}
	}

	nanoseconds := fmt.Sprintf("%d*%s", d%time.Second, l.std("time", "Nanosecond"))
	if d > time.Second {
		return l.duration(d.Truncate(time.Second)) + " + " + nanoseconds
	}
	return fmt.Sprintf("%d*%s", d, l.std("time", "Nanosecond"))
}

// unmarshaled returns an expression of type *t, for a new value that UnmarshalText fills from the text r.
func (l *literals) unmarshaled(t types.Type, r candid.Raw) string {
	text, err := r.Text()
	l.noteError(err)
	return fmt.Sprintf("func() *%[1]s {\nv := new(%[1]s)\nif err := v.UnmarshalText([]byte(%[2]q)); err != nil {\n"+
		"%[3]s.Fatal(err)\n}\nreturn v\n}()", l.typeText(t), text, l.testName)
}

// pointer returns an expression for the optional value r, as a pointer.
func (l *literals) pointer(p *types.Pointer, r candid.Raw) string {
	inner, some, err := r.Opt()
	if l.noteError(err); !some {
		return "nil"
	}

	text := l.value(p.Elem(), inner)
	switch {
	case strings.HasPrefix(text, "*func()"): // value has dereferenced the result of unmarshaled
		return text[1:]
	case strings.HasSuffix(text, "}") && !strings.HasPrefix(text, "&"):
		return "&" + text
	}
	return "&[]" + l.typeText(p.Elem()) + "{" + text + "}[0]" // only a composite literal has an address
}

// maxLiteralItems bounds the elements of a list or map in a test.
const maxLiteralItems = 100_000

func (l *literals) listLiteral(t, elem types.Type, r candid.Raw) string {
	items, err := r.Vec(maxLiteralItems)
	l.noteError(err)
	var list []string
	for _, item := range items {
		list = append(list, l.element(elem, item))
	}
	return l.typeText(t) + "{" + strings.Join(list, ", ") + "}"
}

func (l *literals) mapLiteral(t types.Type, m *types.Map, r candid.Raw) string {
	pairs, err := r.Vec(maxLiteralItems)
	l.noteError(err)

	// A message may repeat a key, and the last one counts. A literal must not.
	var list []string
	position := map[string]int{}
	for _, pair := range pairs {
		rawKey, err := pair.Item(0)
		l.noteError(err)
		rawElem, err := pair.Item(1)
		l.noteError(err)

		key := l.element(m.Key(), rawKey)
		entry := key + ": " + l.element(m.Elem(), rawElem)
		if at, repeated := position[key]; repeated {
			list[at] = entry
			continue
		}
		position[key] = len(list)
		list = append(list, entry)
	}
	return l.typeText(t) + "{" + strings.Join(list, ", ") + "}"
}

// zeroLiterals are the expressions that a struct literal leaves out.
var zeroLiterals = []string{"0", `""`, "false", "nil"}

func (l *literals) structLiteral(t types.Type, s *types.Struct, r candid.Raw) string {
	var list []string
	for _, f := range gotypes.SentFields(s) {
		raw, sent := l.field(r, codec.SnakeCase(f.Name()))
		if !sent || clientjson.IsAbsent(raw) {
			continue
		}
		if text := l.value(f.Type(), raw); !slices.Contains(zeroLiterals, text) {
			list = append(list, f.Name()+": "+text)
		}
	}
	return l.typeText(t) + "{" + strings.Join(list, ", ") + "}"
}

// oneof returns an expression for a protobuf oneof, whose Go type t is an interface with a wrapper struct for each
// case.
func (l *literals) oneof(t types.Type, r candid.Raw) string {
	variant, some, err := r.Opt()
	if l.noteError(err); !some {
		return "nil"
	}
	id, inner, err := variant.Case()
	l.noteError(err)

	for _, wrapper := range l.pkg.OneofCases(t) {
		if f := wrapper.Underlying().(*types.Struct).Field(0); candid.Hash(codec.SnakeCase(f.Name())) == id {
			return "&" + l.typeText(wrapper) + "{" + f.Name() + ": " + l.value(f.Type(), inner) + "}"
		}
	}
	return "nil" // an unknown case
}
