package metadata

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// ExportedName returns the name under which a module exports a Go method.
func ExportedName(method string) string { return cmp.Or(PropertyName(method), codec.SnakeCase(method)) }

// PropertyName returns the name in the module of a method that is a property, or "" for another method.
func PropertyName(name string) string {
	for _, prefix := range []string{"Invariant", "AtRest"} {
		rest, ok := strings.CutPrefix(name, prefix)
		if !ok {
			continue
		}
		if first, _ := utf8.DecodeRuneInString(rest); rest == "" || unicode.IsLower(first) { // Invariant, Invariants
			rest = "All" + strings.TrimPrefix(rest, "s")
		}
		return codec.SnakeCase(prefix) + "_" + codec.SnakeCase(strings.TrimPrefix(rest, "_"))
	}
	return ""
}

// Method returns the name in the source of an exported method. It returns exported if that name is unknown.
func (n Names) Method(exported string) string { return cmp.Or(n.Methods[exported], exported) }

// Join lists exported methods by their names in the source.
func (n Names) Join(exported []string) string {
	var methods []string
	for _, method := range exported {
		methods = append(methods, n.Method(method))
	}
	return strings.Join(methods, ", ")
}

// methodsComment begins the last line of a Go package's interface.
const methodsComment = "// Go methods: "

// Comment returns the line that ends a module's Candid interface. A running cluster serves the interface but not the
// other sections, so clients learn the methods' names from this line.
func (n Names) Comment() string {
	return methodsComment + strings.Join(slices.Sorted(maps.Values(n.Methods)), " ") + "\n"
}

// NamesOfInterface returns the names in the Comment of an interface. The modules of older releases have none.
func NamesOfInterface(did string) Names {
	n := Names{Methods: map[string]string{}}
	_, list, _ := strings.Cut(did, "\n"+methodsComment)
	for method := range strings.FieldsSeq(list) {
		n.Methods[ExportedName(method)] = method
	}
	return n
}
