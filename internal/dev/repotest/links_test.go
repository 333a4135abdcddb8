package repotest

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	markdownLink = regexp.MustCompile(`\]\(([^)#]*)#?([^)]*)\)`)
	heading      = regexp.MustCompile(`(?m)^#+ (.*)$`)
	punctuation  = regexp.MustCompile(`[^\pL\pN _-]`)
	namedFile    = regexp.MustCompile("`([a-z]+/[A-Za-z0-9_./-]+)`")
)

// documents are the texts that people read first.
func documents(t *testing.T) []string {
	t.Helper()
	watchRepository(t)
	var pages []string
	for _, pattern := range []string{
		"*.md", "docs/*.md", "docs/*/*.md", "examples/*/*.md", "cmd/exactly/*.md", "fsmtest/*.md", "raftguard/*.md",
	} {
		found, _ := filepath.Glob(pattern)
		if len(found) == 0 {
			t.Fatalf("no page matches %s", pattern)
		}
		pages = append(pages, found...)
	}
	return pages
}

// anchors are the names by which links reach a page's headings.
func anchors(t *testing.T, page string) (names []string) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range heading.FindAllStringSubmatch(string(text), -1) {
		names = append(names, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(match[1]), ""), " ", "-"))
	}
	return names
}

// A document must not link to a file or a heading that isn't there.
func TestDocumentsLinkToWhatExists(t *testing.T) { checkLinks(t, ".") }

// packagedManual returns a folder with the manual and the examples, as the package installs them.
func packagedManual(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	if out, err := exec.Command("packaging/manual.sh", root).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return root
}

// The package has every document and all that they link to.
func TestPackagedDocumentsLinkToWhatExists(t *testing.T) { checkLinks(t, packagedManual(t)) }

// Each Go program among the package's examples builds outside the clone.
func TestPackagedExamplesBuild(t *testing.T) {
	watchRepository(t)
	root := packagedManual(t)
	programs, err := exec.Command("go", "list", "-f", "{{if .GoFiles}}{{.ImportPath}}{{end}}", "./examples/...").Output()
	if err != nil || len(programs) == 0 {
		t.Fatalf("no examples were listed: %v", err)
	}

	for program := range strings.FieldsSeq(string(programs)) {
		_, name, _ := strings.Cut(program, "/examples/")
		compile := exec.Command("go", "list", "-C", filepath.Join(root, "examples", name), "-export")
		if out, err := compile.CombinedOutput(); err != nil {
			t.Errorf("the packaged example %s: %v\n%s", name, err, out)
		}
	}
}

const indexPage = "docs/README.md"

func TestIndexListsEveryPage(t *testing.T) {
	pages := documents(t)
	index, err := os.ReadFile(indexPage)
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range pages {
		link, inDocs := strings.CutPrefix(name, "docs/")
		if inDocs && name != indexPage && !strings.Contains(string(index), "]("+link+")") {
			t.Errorf("%s has no link to %s", indexPage, link)
		}
	}
}

// The top of docs/ stays short enough to read; CONTRIBUTING.md says where other pages belong.
func TestGuidesStayShort(t *testing.T) {
	const maxPages, maxWords = 12, 1100 // a page's words include its code and output
	pages := 0
	for _, name := range documents(t) {
		if filepath.Dir(name) != "docs" || name == indexPage {
			continue
		}
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		pages++
		if words := len(strings.Fields(string(text))); words > maxWords {
			t.Errorf("%s has %d words, want at most %d", name, words, maxWords)
		}
	}
	if pages > maxPages {
		t.Errorf("docs/ has %d pages, want at most %d", pages, maxPages)
	}
}

// checkLinks checks the links of the documents below root.
func checkLinks(t *testing.T, root string) {
	t.Helper()
	for _, name := range documents(t) {
		name = filepath.Join(root, name)
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, link := range markdownLink.FindAllStringSubmatch(string(text), -1) {
			if strings.Contains(link[1], "://") {
				continue
			}
			target := filepath.Join(filepath.Dir(name), cmp.Or(link[1], filepath.Base(name)))
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s links to %s: %v", name, link[1], err)
			} else if link[2] != "" && !slices.Contains(anchors(t, target), link[2]) {
				t.Errorf("%s links to #%s, which is no heading of %s", name, link[2], target)
			}
		}
	}
}

// Every path of this module that a document names must exist.
func TestDocumentsNameWhatExists(t *testing.T) {
	named := 0
	for _, name := range documents(t) {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		named += checkFullPaths(t, name, string(text))
	}
	if named < 30 {
		t.Errorf("only %d names were looked at", named)
	}
}

// checkFullPaths checks the paths of this module that a file's text names, and returns their number.
func checkFullPaths(t *testing.T, file, text string) (named int) {
	t.Helper()
	for _, match := range namedFile.FindAllStringSubmatch(text, -1) {
		folder, _, _ := strings.Cut(match[1], "/")
		if _, err := os.Stat(folder); err != nil || folder == "dist" {
			continue // application/json, not a folder of ours; or a file that make builds
		}
		if match[1] == "internal/lockstep_client" {
			continue // it is in the user's module
		}
		named++
		if _, err := os.Stat(match[1]); err != nil {
			t.Errorf("%s names %s: %v", file, match[1], err)
		}
	}
	return named
}
