package apicompat

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// listDir holds the API lists, relative to the repository's root.
const listDir = "testdata/released/api"

// Released returns the lines of all API lists below root that begin with one of the words, such as "pkg" or "route".
func Released(root string, words ...string) ([]string, error) { return read(root, "*", words) }

// Forwarded returns the API lines for the Go names of release 5eaa3a7. Only that release had the import path
// "lockstep", so these are the names that the forwarding module must provide.
func Forwarded(root string) ([]string, error) { return read(root, "5eaa3a7", []string{"pkg"}) }

func read(root, releases string, words []string) ([]string, error) {
	lists := fsutil.Glob(root, listDir, releases+".txt")
	if len(lists) == 0 {
		return nil, fmt.Errorf("no list in %s", filepath.Join(root, listDir))
	}
	var lines []string
	for _, list := range lists {
		file, err := os.Open(list)
		if err != nil {
			return nil, err
		}
		for scanner := bufio.NewScanner(file); scanner.Scan(); {
			word, _, _ := strings.Cut(scanner.Text(), " ")
			if slices.Contains(words, word) {
				lines = append(lines, scanner.Text())
			}
		}
		_ = file.Close()
	}
	return lines, nil
}
