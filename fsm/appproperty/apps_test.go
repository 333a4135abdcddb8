package appproperty_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/workload"
)

const apps = "../../testdata/apps"

func readApps(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(apps, name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// rows returns the fields of each line of a file in testdata/apps that is not a comment.
func rows(t *testing.T, name string) (rows [][]string) {
	for line := range strings.Lines(string(readApps(t, name))) {
		if !strings.HasPrefix(line, "#") {
			rows = append(rows, strings.Fields(line))
		}
	}
	return rows
}

func TestApps_BuiltFromTheirSources(t *testing.T) {
	for _, row := range rows(t, "MANIFEST") {
		if sum := fmt.Sprintf("%x", sha256.Sum256(readApps(t, row[1]))); sum != row[0] {
			t.Errorf("%s has changed: run testdata/apps/build.sh", row[1])
		}
	}
}

// Both variants of each application must export the property that apps.txt expects to fail, as their compilers write it.
func TestApps_HaveTheirProperties(t *testing.T) {
	for _, row := range rows(t, "apps.txt") {
		app, expected, args := row[0], row[3], row[4:]
		for _, variant := range []string{"buggy", "fixed"} {
			var found []string
			for i, arg := range args {
				if arg != "--module" {
					continue
				}
				name, file, _ := strings.Cut(strings.ReplaceAll(args[i+1], "VARIANT", variant), "=")
				m, err := workload.ParseModule(name, readApps(t, file))
				if err != nil || (m.Interface == nil) != (app == "test-device") {
					t.Fatalf("%s: error %v, interface %v", file, err, m.Interface)
				}
				for _, method := range slices.Concat(m.Properties.Invariants, m.Properties.AtRest) {
					found = append(found, name+"."+method)
				}
			}
			if len(found) == 0 || expected != "upgrade" && !slices.Contains(found, expected) {
				t.Errorf("%s %s has the properties %q, want %s", variant, app, found, expected)
			}
		}
	}
}
