package serve

import (
	"bytes"
	"go/build"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const generatePrefix = "//go:generate"

// generateCommands returns the words of each command in the file at an absolute path, as `go help generate` defines
// them. Malformed lines are left out: go generate reports them.
func generateCommands(path string, source []byte) (all [][]string) {
	if !bytes.Contains(source, []byte(generatePrefix)) {
		return nil
	}
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.PackageClauseOnly)
	if err != nil {
		return nil
	}

	variables := map[string]string{"GOARCH": build.Default.GOARCH, "GOOS": build.Default.GOOS, "DOLLAR": "$",
		"GOFILE": filepath.Base(path), "GOPACKAGE": file.Name.Name, "PWD": filepath.Dir(path)}
	lookup := func(name string) string {
		if value, ok := variables[name]; ok {
			return value
		}
		return os.Getenv(name)
	}

	aliases := map[string][]string{}
	for i, line := range strings.Split(string(source), "\n") {
		words := splitGenerateLine(strings.TrimSuffix(line, "\r"))
		if len(words) == 0 {
			continue
		}

		if alias, ok := aliases[words[0]]; ok {
			words = slices.Concat(alias, words[1:])
		}
		variables["GOLINE"] = strconv.Itoa(i + 1)
		for j, word := range words {
			words[j] = os.Expand(word, lookup)
		}

		if words[0] != "-command" {
			all = append(all, words)
		} else if len(words) > 2 {
			aliases[words[1]] = words[2:]
		}
	}
	return all
}

// splitGenerateLine returns the unquoted words of a //go:generate line, or nil for a malformed line or any other.
func splitGenerateLine(line string) (words []string) {
	rest, ok := strings.CutPrefix(line, generatePrefix)
	if !ok {
		return nil
	}

	for rest != "" {
		trimmed := strings.TrimLeft(rest, " \t")
		switch {
		case trimmed == rest: // no space follows the prefix or a quoted word
			return nil
		case trimmed == "":
			return words
		case trimmed[0] == '"':
			quoted, err := strconv.QuotedPrefix(trimmed)
			if err != nil {
				return nil
			}
			word, _ := strconv.Unquote(quoted) // QuotedPrefix has checked it
			words = append(words, word)
			rest = trimmed[len(quoted):]
		default:
			end := strings.IndexAny(trimmed+" ", " \t")
			words = append(words, trimmed[:end])
			rest = trimmed[end:]
		}
	}
	return words
}
