package repotest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"testing"
)

// outcomePackages compute outcomes, whose texts are replicated state.
var outcomePackages = []string{"fsm", "canister", "canister/candid", "canister/program", "canister/systemapi",
	"internal/ic/canisterkeys", "internal/ic/rejects", "fsm/invariant"}

var (
	// tableFunction matches what depends on the Unicode version of the standard library.
	tableFunction = regexp.MustCompile(`^(unicode\.|strconv\.((Append)?Quote(Rune)?(ToGraphic)?|IsPrint|IsGraphic)$|` +
		`(strings|bytes)\.(To(Upper|Lower|Title)|Title$|EqualFold$|Fields(Seq)?$|TrimSpace$))`)
	// tableVerb matches the verbs that do so.
	tableVerb = regexp.MustCompile(`%[-# .0-9]*q|%#[vU]`)
	// unfrozenVerb matches those of them that package frozen does not take, and the arguments that it cannot count.
	unfrozenVerb = regexp.MustCompile(`%[-# 0-9]+[.0-9]*q|%#[vU]|%[-+# .0-9]*[*\[]`)
	formatter    = regexp.MustCompile(`^fmt\.\w+f$`)
)

// harmlessTables lists the uses whose input is ASCII, or whose result is no outcome.
var harmlessTables = []string{
	"canister/systemapi/principal.go strings.ToLower", // of base32
	"fsm/outcall_request.go strings.ToUpper",          // of constants
	"canister/candid/value.go strings.ToLower",        // of a principal that the state machine has written
	"canister/modulefile.go bytes.TrimSpace",          // reads a user's file
	"canister/modulefile.go strings.TrimSpace",
}

// A root must not depend on the Go that built the replica; see package frozen.
func TestOutcomesUseNoUnicodeTables(t *testing.T) {
	for _, name := range goFiles(t) {
		if isTest(name) || !slices.Contains(outcomePackages, path.Dir(name)) {
			continue
		}
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}

		ast.Inspect(file, func(n ast.Node) bool {
			if use := tableUse(n); use != "" && !slices.Contains(harmlessTables, name+" "+use) {
				t.Errorf("%s: %s depends on the version of Go: use package frozen", files.Position(n.Pos()), use)
			}
			return true
		})
	}
}

// tableUse describes how n uses Unicode tables, or returns "".
func tableUse(n ast.Node) string {
	switch n := n.(type) {
	case *ast.SelectorExpr:
		if name := selectorName(n); tableFunction.MatchString(name) {
			return name
		}
	case *ast.BasicLit:
		return unfrozenVerb.FindString(n.Value)
	case *ast.CallExpr:
		name := selectorName(n.Fun)
		if !formatter.MatchString(name) {
			return ""
		}
		if n.Ellipsis.IsValid() { // a wrapper, whose formats are elsewhere
			return name
		}

		var verb string
		ast.Inspect(n, func(part ast.Node) bool {
			if literal, ok := part.(*ast.BasicLit); ok && verb == "" {
				verb = tableVerb.FindString(literal.Value)
			}
			_, isCall := part.(*ast.CallExpr)
			return part == n || !isCall
		})
		if verb != "" {
			return name + " with " + verb
		}
	}
	return ""
}

// selectorName returns a name such as fmt.Errorf, or "".
func selectorName(e ast.Expr) string {
	if selector, ok := e.(*ast.SelectorExpr); ok {
		if pkg, ok := selector.X.(*ast.Ident); ok {
			return pkg.Name + "." + selector.Sel.Name
		}
	}
	return ""
}
