package fsmtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// launcher starts a child process for a job and waits for it to exit. dir is an empty directory for the child's
// temporary files and its verdict.
type launcher func(child *exec.Cmd, job childJob, dir string) error

func runOrdinarily(child *exec.Cmd, job childJob, dir string) error {
	child.Env = job.environment(slices.Clone(initialEnv), dir)
	return child.Run()
}

const verdictFile = "verdict"

// environment adds the job and the child's settings to a list of environment variables.
func (job childJob) environment(variables []string, dir string) []string {
	job.File = filepath.Join(dir, verdictFile)
	task, _ := json.Marshal(job) // numbers and strings cannot fail
	variables = append(variables, childVariable+"="+string(task),
		// Keep temporary files in dir, which the parent removes: the child exits without running the test's cleanups.
		"TMPDIR="+dir, "TMP="+dir, "GOTMPDIR="+dir,
		// The child seeds the global generator of math/rand.
		"GODEBUG="+strings.TrimPrefix(os.Getenv("GODEBUG")+",randseednop=0", ","))
	if job.Part == clusterPart {
		variables = append(variables, "GOMAXPROCS=1") // reduces the number of possible interleavings
	}
	return variables
}

// runChild runs a job in a child process. Even with an error, the verdict holds any report that the child has written.
func (rn *runner) runChild(job childJob, run launcher) (v verdict, err error) {
	program, err := os.Executable()
	if err != nil {
		return v, err
	}
	// Not os.MkdirTemp: its names vary in length, which would change a deterministic child's run.
	dir, err := filepath.Abs(filepath.Join(os.TempDir(), fmt.Sprintf("fsmtest%016x", rand.Uint64())))
	if err == nil {
		err = os.Mkdir(dir, 0o700)
	}
	if err != nil {
		return v, err
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(context.Background(), job.limit())
	defer cancel()
	child := exec.CommandContext(ctx, program, rn.childArguments(job.First)...)
	child.Dir = initialDir
	var last outputTail
	child.Stdout, child.Stderr, child.WaitDelay = &last, &last, time.Second
	ended := run(child, job, dir)
	text, err := os.ReadFile(filepath.Join(dir, verdictFile))
	if err == nil {
		err = json.Unmarshal(text, &v)
	}
	v.setupFailed = child.Process != nil && errors.Is(err, os.ErrNotExist)
	switch {
	case ctx.Err() != nil:
		return v, fmt.Errorf("its process was ended after %v", job.limit())
	case errors.As(ended, new(*exec.ExitError)):
		return v, fmt.Errorf("its process ended with %w%s", ended, last.reason())
	case ended != nil && !errors.Is(ended, exec.ErrWaitDelay):
		return v, ended
	case err != nil:
		return v, errors.New("a second process of this test did not come to the same call of Run")
	}
	return v, nil
}
