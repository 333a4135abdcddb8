package application

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/host/gitrev"
)

// OldVersion is a value of --upgrade-from.
type OldVersion struct {
	// Given is the value without NAME=. Path is the same, or the package's directory in an extracted revision.
	Given, Path string
	// Unbuilt is set by App.OpenFuzz if the old version of a raft.FSM has no module, and says why.
	Unbuilt error

	// tree is the extracted git revision, or nil if the version is a plain path.
	tree *gitrev.Tree
}

// String returns the version as the user has named it. A revision such as HEAD~1 moves, so its commit follows.
func (v *OldVersion) String() string {
	const shortCommit = 10
	if v.tree == nil || strings.HasPrefix(v.tree.Commit, strings.TrimPrefix(v.Given, gitrev.Prefix)) {
		return v.Given
	}
	return fmt.Sprintf("%s (%.*s)", v.Given, shortCommit, v.tree.Commit)
}

// Warnings returns what an extracted revision lacks, or has from elsewhere.
func (v *OldVersion) Warnings() []string {
	if v.tree == nil {
		return nil
	}
	return v.tree.Warnings
}

// Reword replaces the directory of an extracted revision in a message.
func (v *OldVersion) Reword(text string) string {
	if v.tree == nil {
		return text
	}
	// A sibling's name may begin with that of the package.
	whole := regexp.MustCompile(regexp.QuoteMeta(strings.ToValidUTF8(v.Path, "")) + `([\s:,)]|$)`)
	text = whole.ReplaceAllString(text, strings.ReplaceAll(v.Given, "$", "$$")+"${1}")
	return strings.ReplaceAll(text, v.tree.Root+"/", v.Given+":")
}

// Explain returns the reworded text of an error of the version's build, with the files that a revision lacks.
func (v *OldVersion) Explain(ctx context.Context, err error) string {
	if v.tree == nil {
		return err.Error()
	}
	return strings.Join(append([]string{v.Reword(err.Error())}, v.tree.Missing(ctx, err.Error())...), "\n")
}

// OldVersions has the old versions by the names of their modules.
type OldVersions map[string]*OldVersion

// OpenOldVersions checks the values of --upgrade-from, and extracts those that are git revisions. It builds nothing.
// The caller must close the result.
func (s *Spec) OpenOldVersions(ctx context.Context) (OldVersions, error) {
	paths := map[string]string{}
	for _, text := range s.Modules {
		name, path := SplitModule(text)
		paths[name] = path
	}
	given, err := s.oldValues(slices.Sorted(maps.Keys(paths)))
	if err != nil {
		return nil, fmt.Errorf("--upgrade-from: %w", err)
	}

	versions := OldVersions{}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		v, err := openOldVersion(ctx, given[name], paths[name])
		if err != nil {
			versions.Close()
			return nil, fmt.Errorf("--upgrade-from %s: %w", given[name], err)
		}
		versions[name] = v
	}
	return versions, nil
}

// oldValues assigns the values of --upgrade-from to the named modules.
func (s *Spec) oldValues(names []string) (map[string]string, error) {
	var values []string
	for _, value := range s.UpgradeFrom {
		// The names of stored canisters are not known yet, so App.OpenFuzz judges a value that may have one.
		name, _, isNamed := strings.Cut(value, "=")
		if s.Data != "" && (names == nil || isNamed && !slices.Contains(names, name)) {
			continue
		}
		if len(names) == 1 {
			value = strings.TrimPrefix(value, names[0]+"=")
		}
		values = append(values, value)
	}
	return appproperty.ByModule(values, names)
}

// openOldVersion opens an old version of the module at the path newer.
func openOldVersion(ctx context.Context, given, newer string) (*OldVersion, error) {
	_, err := os.Stat(given)
	revision, isRevision := strings.CutPrefix(given, gitrev.Prefix)
	switch {
	case err == nil || given == "-":
		return &OldVersion{Given: given, Path: given}, nil
	case !isRevision:
		return nil, fmt.Errorf("%w: want a Go package, a module file or %sREVISION", errors.Unwrap(err), gitrev.Prefix)
	case !gobuild.IsPackage(newer):
		return nil, fmt.Errorf("a revision needs the directory of a Go package as --module, and %s is none", newer)
	}

	tree, err := gitrev.Extract(ctx, newer, revision)
	if err != nil {
		return nil, err
	}
	return &OldVersion{Given: given, Path: tree.Dir, tree: tree}, nil
}

// Close releases the extracted revisions.
func (all OldVersions) Close() {
	for _, v := range all {
		if v.tree != nil {
			_ = v.tree.Close() // the verdict does not depend on it
		}
	}
}

// reword is OldVersion.Reword for all versions.
func (all OldVersions) reword(text string) string {
	for _, v := range all {
		text = v.Reword(text)
	}
	return text
}
