package gitrev

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

// repository is the absolute path of a working tree.
type repository string

// selectsRepository matches the variables that git sets for a hook. They would override the directory of a command.
var selectsRepository = regexp.MustCompile(`^GIT_(DIR|WORK_TREE|COMMON_DIR|INDEX_FILE|PREFIX)=`)

func (r repository) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "git", append([]string{"-C", string(r)}, args...)...)

	// A partial clone fetches the objects that it lacks. Older versions of git know only the second variable.
	cmd.Env = append(slices.DeleteFunc(cmd.Environ(), selectsRepository.MatchString),
		"GIT_NO_LAZY_FETCH=1", "GIT_ALLOW_PROTOCOL=none", "LC_ALL=C")
	return cmd
}

// run returns the output of git without its last newline.
func (r repository) run(ctx context.Context, args ...string) (string, error) {
	out, err := r.command(ctx, args...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && len(exit.Stderr) > 0 {
		err = fmt.Errorf("git %s: %s", args[0], bytes.TrimSpace(exit.Stderr))
	}
	return strings.TrimSuffix(string(out), "\n"), err
}

// findRepository returns the repository that holds dir. For one of another user, git's own message has the remedy.
func findRepository(ctx context.Context, dir string) (repository, error) {
	top, err := repository(dir).run(ctx, "rev-parse", "--show-toplevel")
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return "", errors.New("git is not in PATH: install it, or name a directory with the old version")
	case err != nil && strings.Contains(err.Error(), "not a git repository (or any"):
		return "", fmt.Errorf("%s is in no git repository: name a directory with the old version", dir)
	}
	return repository(top), err
}

var objectName = regexp.MustCompile(`^[0-9a-f]{40,64}$`)

// commit returns the hash of the commit that revision names, or "".
func (r repository) commit(ctx context.Context, revision string) string {
	// It takes two steps, since a suffix would be a part of the pattern in :/TEXT.
	object, err := r.run(ctx, "rev-parse", "--verify", "--quiet", revision)
	if err != nil || !objectName.MatchString(object) {
		return ""
	}
	commit, _ := r.run(ctx, "rev-parse", "--verify", "--quiet", object+"^{commit}") // a failure prints nothing
	return commit
}

// explainUnknown returns the error for a revision that names no commit. A query that fails only costs advice.
func (r repository) explainUnknown(ctx context.Context, revision string) error {
	remotes, _ := r.run(ctx, "remote")
	if remotes == "" {
		return fmt.Errorf("the repository %s has no such commit, tag or branch", r)
	}

	subject, fetch := "the repository", []string{"fetch", "--tags"}
	if isShallow, _ := r.run(ctx, "rev-parse", "--is-shallow-repository"); isShallow == "true" {
		subject = "this shallow clone"
		fetch = []string{"fetch", "--unshallow", "--tags"}
	}

	name := revision[:strings.IndexAny(revision+"~", "~^")]
	for remote := range strings.FieldsSeq(remotes) {
		if other := remote + "/" + revision; r.commit(ctx, other) != "" {
			return fmt.Errorf("%s has no such local branch: use %s", subject, quote(Prefix+other))
		}
		// A clone of one branch fetches no other unless it is named.
		if branch, ok := strings.CutPrefix(name, remote+"/"); ok {
			fetch = append(fetch, remote, branch+":refs/remotes/"+name)
		}
	}
	return fmt.Errorf("%s has no such commit, tag or branch. If the name is right, fetch it: %s", subject,
		r.advice(fetch...))
}

// explainUnreadable adds the remedy for a partial clone to an error about the objects of a commit.
func (r repository) explainUnreadable(ctx context.Context, commit string, err error) error {
	partial, _ := r.run(ctx, "config", "--get-regexp", `^(remote\..*\.promisor|extensions\.partialclone)$`)
	emptyTree, _ := r.run(ctx, "hash-object", "-t", "tree", "--stdin")
	if partial == "" || emptyTree == "" {
		return err
	}
	// Unlike git fetch, a diff gets the files of just one commit.
	return fmt.Errorf("this partial clone lacks files of that commit. Fetch them: %s",
		r.advice("diff", "--shortstat", emptyTree, commit))
}

// advice returns a git command for the user's shell.
func (r repository) advice(args ...string) string {
	text := "git -C " + quote(string(r))
	for _, arg := range args {
		text += " " + quote(arg)
	}
	return text
}

var plainWord = regexp.MustCompile(`^[\w./:@+=-]+$`)

func quote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// read calls use with the contents of each file of a commit. Unless it fails, use must read them to their end.
func (r repository) read(ctx context.Context, commit string, files []*file, use func(*file, io.Reader) error) error {
	var objects, stderr bytes.Buffer
	for _, f := range files {
		fmt.Fprintln(&objects, f.object)
	}
	cmd := r.command(ctx, "cat-file", "--batch", "--buffer")
	cmd.Stdin = &objects
	cmd.Stderr = &stderr
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}

	var useErr, readErr error
	out := bufio.NewReader(pipe)
	for i := 0; i < len(files) && useErr == nil && readErr == nil; i++ {
		var size int64
		if _, err := fmt.Fscanf(out, files[i].object+" blob %d\n", &size); err != nil {
			readErr = fmt.Errorf("cannot read %q", files[i].name)
			break
		}
		useErr = use(files[i], io.LimitReader(out, size))
		_, readErr = out.Discard(len("\n"))
	}

	pipe.Close() // which ends git if it has more to write
	if err := cmp.Or(readErr, cmd.Wait()); err != nil && useErr == nil {
		return r.explainUnreadable(ctx, commit, fmt.Errorf("git cat-file: %w %s", err, bytes.TrimSpace(stderr.Bytes())))
	}
	return useErr
}
