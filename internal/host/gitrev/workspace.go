package gitrev

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const (
	// workspaceMarker is a file beside a tree. It has the relative path of the tree's go.work, or is empty.
	workspaceMarker = ".lockstep-workspace"
	// copiedWorkspace is the name in a tree of a go.work that git does not track.
	copiedWorkspace = "lockstep_copy.work"
)

// Env returns the variables that a go command in dir needs if that is in a Tree, and otherwise nil. The user's GOWORK,
// or a go.work above the cache, would name the modules of the user's checkout.
func Env(dir string) []string {
	for ; filepath.IsAbs(dir) && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		switch name, err := os.ReadFile(filepath.Join(dir, workspaceMarker)); {
		case err != nil:
		case len(name) == 0:
			return []string{"GOWORK=off"}
		default:
			return []string{"GOWORK=" + filepath.Join(dir, string(name))}
		}
	}
	return nil
}

// chooseWorkspace sets l.workspace to the go.work that would apply in dir after a checkout of the revision.
func (l *listing) chooseWorkspace(ctx context.Context, dir string) error {
	cmd := exec.CommandContext(ctx, "go", "env", "GOWORK")
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "GOTOOLCHAIN=local", "GOFLAGS=")
	out, _ := cmd.Output() // the build fails too, and explains why
	current := strings.TrimSuffix(string(out), "\n")
	if current == "off" {
		return nil
	}

	name, isInside := l.inside(current)
	if isInside && l.files[name] != nil {
		l.workspace = name
		return nil
	}
	l.workspace = l.nearest("go.work")
	if current == "" || l.workspace != "" && os.Getenv("GOWORK") != current {
		return nil
	}

	// A checkout would remove a file that was committed later.
	if _, err := l.top.run(ctx, "rev-parse", "--verify", "--quiet", "HEAD:"+name); isInside && err == nil {
		return nil
	}
	return l.copyWorkspace(current)
}

// copyWorkspace adds the go.work at path to the tree, with its checksums.
func (l *listing) copyWorkspace(path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	l.workspace = copiedWorkspace
	work := &file{name: copiedWorkspace}
	work.text = l.relocateModules(work, path, string(text))
	l.files[work.name] = work

	if sums, err := os.ReadFile(path + ".sum"); err == nil {
		l.files[work.name+".sum"] = &file{name: work.name + ".sum", text: string(sums)}
	}
	return nil
}
