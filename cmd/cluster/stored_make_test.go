package main

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/agent"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// TestStoredDataIsMade runs testdata/released/make.txtar when LOCKSTEP_STORE names a release, and saves its data under
// testdata/released for TestStoredDataOpens.
func TestStoredDataIsMade(t *testing.T) {
	name := os.Getenv("LOCKSTEP_STORE")
	if name == "" {
		t.Skip("LOCKSTEP_STORE names no release")
	}
	m := &storedMaker{dir: filepath.Join(storedDir, name)}
	commands := storedCommands()
	commands["value"], commands["keep"] = m.value, m.keep
	commands["silent"], commands["awaitsilent"], commands["iccall"] = m.silent, m.awaitSilent, scriptICCall
	testscript.Run(t, testscript.Params{Files: []string{filepath.Join(storedDir, "make.txtar")}, Cmds: commands, RequireExplicitExec: true})
}

// storedMaker collects what is expected of a release's stored data.
type storedMaker struct {
	dir      string
	expected []string
	asked    chan struct{} // of the silent server
}

// value is "value NAME FILE PATTERN": sets a variable to the pattern's first group in a file, and expects it later.
func (m *storedMaker) value(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: value NAME FILE PATTERN")
	}
	found := regexp.MustCompile("(?m)" + args[2]).FindStringSubmatch(ts.ReadFile(args[1]))
	if len(found) != 2 {
		ts.Fatalf("%s does not match %s", args[1], args[2])
	}
	ts.Setenv(args[0], found[1])
	m.expected = append(m.expected, args[0]+"="+found[1]+"\n")
}

// silent is "silent NAME": starts an HTTP server on loopback that never answers, and sets a variable to its address.
func (m *storedMaker) silent(ts *testscript.TestScript, _ bool, args []string) {
	m.asked = make(chan struct{}, 16)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		m.asked <- struct{}{}
		<-r.Context().Done()
	}))
	ts.Defer(func() {
		server.CloseClientConnections()
		server.Close()
	})
	ts.Setenv(args[0], server.Listener.Addr().String())
}

// awaitSilent is "awaitsilent": waits until the silent server has a request.
func (m *storedMaker) awaitSilent(ts *testscript.TestScript, _ bool, _ []string) {
	until(ts, "the silent server has a request", func() bool { return len(m.asked) > 0 })
}

// scriptICCall is "iccall ADDRESS PRINCIPAL METHOD": calls through the Internet Computer's interface and prints the reply.
func scriptICCall(ts *testscript.TestScript, _ bool, args []string) {
	principal, err := canister.ParsePrincipal(args[1])
	ts.Check(err)
	a := &agent.Agent{HTTP: http.DefaultClient, URL: "http://" + args[0]}
	request := a.Sign(principal, envelope.Content{Type: envelope.Call, Canister: principal, Method: args[2],
		Arg: []byte{}})
	response, err := a.Send(context.Background(), request)
	ts.Check(err)
	reply, err := response.Result(request.ID, true)
	ts.Check(err)
	fmt.Fprintf(ts.Stdout(), "%s\n", reply)
}

// keep is "keep FILE…": packs files and folders of the script, and writes what is expected of them.
func (m *storedMaker) keep(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: keep FILE…")
	}
	ts.Check(os.MkdirAll(m.dir, 0o755))
	ts.Check(os.WriteFile(filepath.Join(m.dir, "expect"), []byte(strings.Join(m.expected, "")), 0o644))
	out, err := os.Create(filepath.Join(m.dir, "stored.tar.gz"))
	ts.Check(err)
	packed, err := gzip.NewWriterLevel(out, gzip.BestCompression)
	ts.Check(err)
	p := &packer{dir: ts.MkAbs("."), to: tar.NewWriter(packed), seen: map[uint64]string{}}
	for _, name := range args {
		ts.Check(filepath.WalkDir(ts.MkAbs(name), p.add))
	}
	for _, c := range []io.Closer{p.to, packed, out} {
		ts.Check(c.Close())
	}
}

// packer packs files. Checkpoints share files by hard link: those are packed once.
type packer struct {
	dir  string
	to   *tar.Writer
	seen map[uint64]string // by inode
}

func (p *packer) add(path string, entry fs.DirEntry, err error) error {
	if err != nil {
		return err
	}
	info, err := entry.Info()
	if err != nil {
		return err
	}
	head, err := tar.FileInfoHeader(info, "")
	if err != nil {
		return err
	}
	if head.Name, err = filepath.Rel(p.dir, path); err != nil {
		return err
	}
	head.Uid, head.Gid, head.Uname, head.Gname = 0, 0, "", ""
	if !slices.Contains([]byte{tar.TypeDir, tar.TypeReg}, head.Typeflag) {
		return fmt.Errorf("%s is no file and no folder", path)
	}
	inode := info.Sys().(*syscall.Stat_t).Ino
	if first := p.seen[inode]; first != "" {
		head.Typeflag, head.Linkname, head.Size = tar.TypeLink, first, 0
	}
	p.seen[inode] = head.Name
	if err := p.to.WriteHeader(head); err != nil || head.Typeflag != tar.TypeReg {
		return err
	}
	content, err := os.ReadFile(path)
	if err == nil {
		_, err = p.to.Write(content)
	}
	return err
}
