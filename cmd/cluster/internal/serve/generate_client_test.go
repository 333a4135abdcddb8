package serve

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

const clusterTool = "github.com/lockstep-raft/lockstep/cmd/cluster"

// generateSource returns a file of package bank with a //go:generate line for each of lines.
func generateSource(lines ...string) string {
	return "package bank\n\n" + generatePrefix + " " + strings.Join(lines, "\n"+generatePrefix+" ") + "\n"
}

func TestSpellings(t *testing.T) {
	t.Setenv("TOOLS", "/opt/tools")
	t.Chdir(testfiles.Write(t, map[string]string{"go.mod": "module app\n", "bank/a.go": "", "other/a.go": ""}))

	for line, want := range map[string]string{
		"cluster build . --client ./client":                                            "bank/client",
		"cluster build . --client=client":                                              "bank/client",
		"cluster build . -client client":                                               "bank/client",
		"cluster build -client=../api .":                                               "api",
		"cluster build --json -o bank.wasm --client client -- .":                       "bank/client",
		"cluster build ../bank/ --client first --client client":                        "bank/client",
		"cluster\tbuild  .  --client  \"my client\" ":                                  "bank/my client",
		"cluster build $PWD --client ../${GOPACKAGE}client":                            "bankclient",
		"cluster build . --client /elsewhere":                                          "/elsewhere",
		"../bin/cluster build . --client client":                                       "bank/client",
		"$TOOLS/cluster build . --client client":                                       "bank/client",
		"go run " + clusterTool + " build . --client client":                           "bank/client",
		"go run " + clusterTool + "@v0.9.0 build . --client client":                    "bank/client",
		"go run -mod=mod -tags x -trimpath " + clusterTool + " build . --client c":     "bank/c",
		"go run -C .. ./cmd/cluster build bank --client api":                           "api",
		"go -C=.. run ./cmd/cluster/ build bank --client api":                          "api",
		"go tool cluster build . --client client":                                      "bank/client",
		"$GOROOT/bin/go tool -modfile ../t.mod " + clusterTool + " build . --client c": "bank/c",

		"cluster build ../other --client client":       "",
		"cluster build ../missing --client client":     "",
		"cluster build .":                              "",
		"cluster build --client client":                "",
		`cluster build "" --client client`:             "",
		"cluster build . . --client client":            "",
		"cluster build . --client":                     "",
		"cluster build . --client $NOT_SET":            "",
		"cluster build . --client client.go":           "",
		"cluster build . --client client --unknown":    "",
		"cluster build . --client client --help":       "",
		`cluster build . --client "client`:             "",
		`cluster build . --client "cli"ent`:            "",
		"cluster run . --client client":                "",
		"echo cluster build . --client client":         "",
		"go vet cluster build . --client client":       "",
		"go run ./gen cluster build . --client client": "",
		"go run -C": "",
		"go":        "",
		"-command":  "",
		"":          "",
	} {
		if err := os.WriteFile("bank/a.go", []byte(generateSource(line)), 0o644); err != nil {
			t.Fatal(err)
		}
		var clients []generatedClient
		if want != "" {
			clients = []generatedClient{{Package: "bank", Out: want}}
		}
		if got := generatedClients("./bank"); !slices.Equal(got, clients) {
			t.Errorf("%s: got %q, want %q", line, got, clients)
		}
	}
}

func TestPlaces(t *testing.T) {
	fromBank := func(out string) string { return generateSource("cluster build . --client ../" + out) }
	fromSibling := func(out string) string { return generateSource("cluster build ../bank --client ../" + out) }
	t.Chdir(testfiles.Write(t, map[string]string{
		"go.mod":             "module app\n",
		"bank/a.go":          generateSource("stringer -type T", "cluster build . --client ../a", "cluster build . --client ../b"),
		"bank/a_test.go":     fromBank("test"),
		"bank/again.go":      fromBank("a"),
		"bank/client/doc.go": generateSource("cluster build .. --client ."),
		"bank/crlf.go":       strings.ReplaceAll(fromBank("crlf"), "\n", "\r\n"),
		"bank/tagged.go":     "//go:build ignore\n\n" + fromBank("tagged"),
		"server/main.go":     fromSibling("sibling"),

		"bank/_old.go":       fromBank("no"),
		"bank/a.go~":         fromBank("no"),
		"bank/prose.go":      strings.Replace(fromBank("no"), "//", "// ", 1),
		"nested/go.mod":      "module nested\n",
		"nested/a.go":        fromSibling("no"),
		"vendor/a.go":        fromSibling("no"),
		"testdata/a.go":      fromSibling("no"),
		"testdata/shop/a.go": generateSource("cluster build . --client client"),
	}))

	for dir, want := range map[string]string{
		"bank":          "b test a bank/client crlf tagged sibling",
		"testdata/shop": "testdata/shop/client",
		"server":        "",
	} {
		var got []string
		for _, c := range generatedClients(dir) {
			got = append(got, c.Out)
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: got %q, want %s", dir, got, want)
		}
	}
}

func TestCommandsAreThoseOfGoGenerate(t *testing.T) {
	t.Setenv("WORDS", "two words")
	text := generateSource(`a "b c" "\x41\"\\" d"e 'f' ""`, "a $GOFILE $GOLINE ${GOPACKAGE}x $GOOS $GOARCH $PWD",
		`a "$WORDS" ${DOLLAR}WORDS $NOT_SET.`, "-command short go tool ${DOLLAR}GOLINE", "short a\r", "\tshort\tb ") +
		"//go:generated a\n //go:generate indented\n/*\n//go:generate\tin a comment\n*/\n"
	dir := testfiles.Write(t, map[string]string{"go.mod": "module app\n", "a.go": text})

	cmd := exec.CommandContext(t.Context(), "go", "generate", "-n")
	cmd.Dir = dir
	want, err := cmd.CombinedOutput()
	got := ""
	for _, words := range generateCommands(filepath.Join(dir, "a.go"), []byte(text)) {
		got += strings.Join(words, " ") + "\n"
	}
	if err != nil || got != string(want) {
		t.Errorf("got:\n%sgo generate -n has the error %v, and prints:\n%s", got, err, want)
	}
}
