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

// The package has every document and all that they link to, and its Go example builds outside the clone.
func TestPackagedDocumentsLinkToWhatExists(t *testing.T) {
	root := t.TempDir()
	if out, err := exec.Command("packaging/manual.sh", root).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	checkLinks(t, root)
	build := exec.Command("go", "build", "./...")
	build.Dir = filepath.Join(root, "examples", "leases")
	if out, err := build.CombinedOutput(); err != nil {
		t.Errorf("the packaged example: %v\n%s", err, out)
	}
}

// Every page of the manual is linked from another document.
func TestDocumentsLeadToEveryPage(t *testing.T) {
	linked := checkLinks(t, ".")
	for _, name := range documents(t) {
		if strings.HasPrefix(name, "docs/") && !linked[name] {
			t.Errorf("no document links to %s", name)
		}
	}
}

// The top of docs/ stays short enough to read; CONTRIBUTING.md says where other pages belong.
func TestGuidesStayShort(t *testing.T) {
	const maxPages, maxWords = 12, 1100 // a page's words include its code and output
	pages := 0
	for _, name := range documents(t) {
		if filepath.Dir(name) != "docs" {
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

// checkLinks checks the links of the documents below root, and returns the files that another document links to.
func checkLinks(t *testing.T, root string) map[string]bool {
	t.Helper()
	linked := map[string]bool{}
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
			linked[target] = linked[target] || target != name
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s links to %s: %v", name, link[1], err)
			} else if link[2] != "" && !slices.Contains(anchors(t, target), link[2]) {
				t.Errorf("%s links to #%s, which is no heading of %s", name, link[2], target)
			}
		}
	}
	return linked
}

// Every path of this module that a document names must exist.
func TestDocumentsNameWhatExists(t *testing.T) {
	named := 0
	for _, name := range documents(t) {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range namedFile.FindAllStringSubmatch(string(text), -1) {
			folder, _, _ := strings.Cut(match[1], "/")
			if _, err := os.Stat(folder); err != nil || folder == "dist" {
				continue // application/json, not a folder of ours; or a file that make builds
			}
			named++
			if _, err := os.Stat(match[1]); err != nil {
				t.Errorf("%s names %s: %v", name, match[1], err)
			}
		}
	}
	if named < 30 {
		t.Errorf("only %d names were looked at", named)
	}
}
