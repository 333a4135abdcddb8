package repotest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	codeSpan = regexp.MustCompile("`([^`\n]+)`")
	goWord   = regexp.MustCompile(`\w+`)
	// goName matches a name such as routeTable or Runner.report. A word in one letter case may be anything else.
	goName = regexp.MustCompile(`^(\w+\.)?([A-Z]\w*[a-z]|[a-z]+[A-Z])\w*$|^[A-Z][a-z]\w*\.\w+$`)
	// recipeRow matches a row of CONTRIBUTING.md's table of recipes.
	recipeRow = regexp.MustCompile("(?m)^\\| (.+) \\| `(\\S+/doc\\.go)` \\|$")
)

// A recipe is the comment "Adding …" at the end of a doc.go that CONTRIBUTING.md names. It gives a folder once, and
// then names files and Go identifiers without it. These must be in one of the recipe's folders.
func TestRecipesNameWhatExists(t *testing.T) {
	watchRepository(t)
	text, err := os.ReadFile("CONTRIBUTING.md")
	if err != nil {
		t.Fatal(err)
	}

	rows := recipeRow.FindAllStringSubmatch(string(text), -1)
	if len(rows) == 0 {
		t.Fatal("CONTRIBUTING.md has no table of recipes")
	}
	for _, row := range rows {
		t.Run(row[1], func(t *testing.T) {
			source, err := os.ReadFile(row[2])
			_, recipe, found := strings.Cut(string(source), "\n\n// Adding ")
			if !found {
				t.Fatalf("%s has no recipe: %v", row[2], err)
			}
			checkFullPaths(t, row[2], recipe)
			checkRecipe(t, recipe)
		})
	}
}

func checkRecipe(t *testing.T, recipe string) {
	var spans, folders []string
	for _, match := range codeSpan.FindAllStringSubmatch(recipe, -1) {
		span := match[1]
		if info, err := os.Stat(span); err != nil || !strings.Contains(span, "/") {
			spans = append(spans, span)
		} else if info.IsDir() {
			folders = append(folders, span)
		} else {
			folders = append(folders, filepath.Dir(span))
		}
	}

	for _, span := range spans {
		if filepath.Ext(span) != ".go" {
			continue
		}
		i := slices.IndexFunc(folders, func(folder string) bool {
			_, err := os.Stat(filepath.Join(folder, span))
			return err == nil
		})
		if i < 0 {
			t.Errorf("none of the recipe's folders has the file %s", span)
			continue
		}
		folders = append(folders, filepath.Dir(filepath.Join(folders[i], span)))
	}

	words := wordsInGoFiles(t, folders)
	for _, span := range spans {
		isMissing := slices.ContainsFunc(strings.Split(span, "."), func(word string) bool { return !words[word] })
		if goName.MatchString(span) && isMissing {
			t.Errorf("no Go file in the recipe's folders has the name %s", span)
		}
	}
}

// wordsInGoFiles returns the words of the Go files that lie directly in the folders. It leaves out
// doc.go, where a recipe would find its own words.
func wordsInGoFiles(t *testing.T, folders []string) map[string]bool {
	words := map[string]bool{}
	for _, folder := range slices.Compact(slices.Sorted(slices.Values(folders))) {
		names, _ := filepath.Glob(filepath.Join(folder, "*.go")) // the pattern is valid
		for _, name := range names {
			if filepath.Base(name) == "doc.go" {
				continue
			}
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			for _, word := range goWord.FindAllString(string(text), -1) {
				words[word] = true
			}
		}
	}
	return words
}
