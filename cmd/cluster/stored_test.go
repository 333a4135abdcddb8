package main

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/node"
)

const storedDir = "../../testdata/released"

// TestStoredDataOpens runs testdata/released/check.txtar over what each release has stored. A release with a
// check.txtar of its own gets that one.
func TestStoredDataOpens(t *testing.T) {
	longtest.Require(t, "starts a cluster of processes")
	goEnv := goEnvironment(t)
	hasSandbox := sandboxAvailable(t)
	for _, archive := range storedArchives(t) {
		t.Run(filepath.Base(filepath.Dir(archive)), func(t *testing.T) {
			script := filepath.Join(filepath.Dir(archive), "check.txtar")
			if _, err := os.Stat(script); err != nil {
				script = filepath.Join(storedDir, "check.txtar")
			}
			testscript.Run(t, testscript.Params{Files: []string{script}, Cmds: storedCommands(), RequireExplicitExec: true,
				Condition: func(condition string) (bool, error) {
					if condition == "sandbox" {
						return hasSandbox, nil
					}
					return expects(archive, condition)
				},
				Setup: func(env *testscript.Env) error {
					env.Vars = append(env.Vars, goEnv...)
					if filepath.Ext(archive) == ".zst" { // it has a Go program
						env.Vars = append(env.Vars, goReplicaSettings()...)
					}
					return unpackStored(env, archive)
				}})
		})
	}
}

// TestStoredStateHasFieldNames reads a Go program that was built before modules had an anchor.
func TestStoredStateHasFieldNames(t *testing.T) {
	testscript.Run(t, testscript.Params{Files: []string{"testdata/stored_state.txtar"}, Cmds: storedCommands(),
		RequireExplicitExec: true,
		Setup: func(env *testscript.Env) error {
			return unpackArchive(env.WorkDir, filepath.Join(storedDir, "818a33bf", "stored.tar.zst"))
		}})
}

// expects is the condition [expects:NAME]: the file expect beside the archive has a value NAME.
func expects(archive, condition string) (bool, error) {
	name, known := strings.CutPrefix(condition, "expects:")
	if !known {
		return false, fmt.Errorf("unknown condition %q", condition)
	}
	expected, err := os.ReadFile(filepath.Join(filepath.Dir(archive), "expect"))
	return strings.Contains("\n"+string(expected), "\n"+name+"="), err
}

func storedArchives(t *testing.T) []string {
	archives, err := filepath.Glob(filepath.Join(storedDir, "*", "stored.tar.*"))
	if err != nil || len(archives) == 0 {
		t.Fatalf("%d archives, error %v", len(archives), err)
	}
	return archives
}

// storedCommands are what the scripts about stored data may use.
func storedCommands() map[string]func(*testscript.TestScript, bool, []string) {
	return map[string]func(*testscript.TestScript, bool, []string){
		"address": scriptAddress, "exits": scriptExits, "freeports": scriptFreePorts, "post": scriptPost,
		"oneroot": scriptOneRoot,
	}
}

// scriptAddress is "address NAME DIR": sets a variable to the client address of the first replica of the cluster in DIR.
func scriptAddress(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: address NAME DIR")
	}
	var m localcluster.Manifest
	ts.Check(json.Unmarshal([]byte(ts.ReadFile(filepath.Join(args[1], "cluster.json"))), &m))
	ts.Setenv(args[0], m.Nodes[0].HTTP)
}

// unpackStored puts the files of an archive into the script's folder, and what is expected of them into its variables.
func unpackStored(env *testscript.Env, archive string) error {
	inheritSettings(env)
	env.Defer(func() { endLeftOver(filepath.Join(env.WorkDir, "lockstep", ctl.LocalName)) })
	expected, err := os.ReadFile(filepath.Join(filepath.Dir(archive), "expect"))
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(expected)) {
		env.Vars = append(env.Vars, strings.TrimSuffix(line, "\n"))
	}
	return unpackArchive(env.WorkDir, archive)
}

// unpackArchive extracts a .tar.gz or .tar.zst file into dir.
func unpackArchive(dir, archive string) error {
	file, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer file.Close()

	packed, err := decompress(file)
	if err != nil {
		return err
	}
	defer packed.Close()

	for files := tar.NewReader(packed); ; {
		head, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = unpackOne(dir, head, files)
		}
		if err != nil {
			return fmt.Errorf("unpack %s: %w", archive, err)
		}
	}
}

// decompress chooses the format by the file's name. Data with a large module needs zstd: each replica has copies of the
// module, which are too far apart for gzip's window.
func decompress(file *os.File) (io.ReadCloser, error) {
	if filepath.Ext(file.Name()) == ".gz" {
		return gzip.NewReader(file)
	}
	decoder, err := zstd.NewReader(file)
	if err != nil {
		return nil, err
	}
	return decoder.IOReadCloser(), nil
}

func unpackOne(dir string, head *tar.Header, content io.Reader) error {
	path := filepath.Join(dir, filepath.FromSlash(head.Name))
	switch head.Typeflag {
	case tar.TypeDir:
		return os.MkdirAll(path, 0o755)
	case tar.TypeLink:
		return os.Link(filepath.Join(dir, filepath.FromSlash(head.Linkname)), path)
	case tar.TypeReg:
		data, err := io.ReadAll(content)
		if err != nil {
			return err
		}
		return os.WriteFile(path, data, fs.FileMode(head.Mode).Perm())
	}
	return fmt.Errorf("%s is of type %q", head.Name, head.Typeflag)
}

// scriptPost is "post URL BODY HEADER=VALUE…": sends a request and prints the answer.
func scriptPost(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: post URL BODY HEADER=VALUE…")
	}
	request, err := http.NewRequest(http.MethodPost, "http://"+args[0], strings.NewReader(args[1]))
	ts.Check(err)
	for _, header := range args[2:] {
		name, value, _ := strings.Cut(header, "=")
		request.Header.Set(name, value)
	}
	response, err := http.DefaultClient.Do(request)
	ts.Check(err)
	defer response.Body.Close()
	_, err = io.Copy(ts.Stdout(), response.Body)
	ts.Check(err)
}

// scriptOneRoot is "oneroot N": waits until the N replicas of LOCKSTEP_NODES run, with the same round and the same root, and have moved
// to the newest rules.
func scriptOneRoot(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: oneroot N")
	}
	until(ts, args[0]+" replicas run and have one root", func() bool {
		running, roots := 0, map[string]bool{}
		for address := range strings.SplitSeq(ts.Getenv(ctl.NodesVariable), ",") {
			response, err := http.Get("http://" + address + "/v1/status")
			if err != nil {
				return false
			}
			var status node.StatusReport
			err = json.NewDecoder(response.Body).Decode(&status)
			response.Body.Close()
			if err == nil && status.State == node.StateRunning && status.Rules == uint64(fsm.NewestRules) {
				running++
				roots[fmt.Sprint(status.Round, status.Root)] = true
			}
		}
		return fmt.Sprint(running) == args[0] && len(roots) == 1
	})
}
