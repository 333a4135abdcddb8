package apicompat

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
)

// JSON lists the JSON object types below the given folders that [Go] omits: structs that other modules cannot import,
// and map literals. Each object is one line with its sorted fields. A struct's name and package are left out, so that
// it may move.
func JSON(folders ...string) ([]string, error) {
	var lines []string
	for _, folder := range folders {
		err := filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
			if path == "chaos/report" { // its JSON is private to the page's script
				return fs.SkipDir
			}
			if err != nil || entry.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			found, err := jsonOf(path)
			lines = append(lines, found...)
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("read JSON fields: %w", err)
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines), nil
}

func jsonOf(path string) ([]string, error) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	importable := file.Name.Name != "main" && !slices.Contains(strings.Split(filepath.ToSlash(path), "/"), "internal")
	exported := map[ast.Node]bool{} // types to skip, because the function Go already lists them
	var lines []string
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.TypeSpec:
			exported[n.Type] = importable && n.Name.IsExported()
		case *ast.StructType:
			if fields := jsonFields(files, n); len(fields) > 0 && !exported[n] {
				lines = append(lines, "json "+strings.Join(fields, ", "))
			}
		case *ast.CompositeLit:
			if keys := jsonKeys(n); len(keys) > 0 {
				lines = append(lines, "json "+strings.Join(keys, ", "))
			}
		}
		return true
	})
	return lines, nil
}

func jsonFields(files *token.FileSet, s *ast.StructType) []string {
	var out []string
	for _, f := range s.Fields.List {
		if f.Tag == nil {
			continue
		}
		if m := jsonTag.FindStringSubmatch(f.Tag.Value); m != nil {
			var text strings.Builder
			_ = printer.Fprint(&text, files, f.Type)
			name, _, _ := strings.Cut(m[1], ",")
			out = append(out, name+" "+text.String()[strings.LastIndex(text.String(), ".")+1:])
		}
	}
	slices.Sort(out)
	return out
}

// jsonKeys returns the keys of a map[string]any literal, which is how untyped JSON objects are built.
func jsonKeys(c *ast.CompositeLit) []string {
	kind, ok := c.Type.(*ast.MapType)
	if !ok {
		return nil
	}
	if value, isName := kind.Value.(*ast.Ident); !isName || value.Name != "any" {
		return nil
	}
	var out []string
	for _, element := range c.Elts {
		pair, ok := element.(*ast.KeyValueExpr)
		if !ok {
			continue
		}
		// JSON keys are in lower case. Maps with other keys hold data for HTML templates.
		if key, ok := pair.Key.(*ast.BasicLit); ok && key.Value == strings.ToLower(key.Value) {
			out = append(out, strings.Trim(key.Value, `"`))
		}
	}
	slices.Sort(out)
	return out
}
