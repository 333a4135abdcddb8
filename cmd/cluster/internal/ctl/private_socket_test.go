package ctl

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// greet listens at path for the given user, and answers each accepted connection with "hello".
func greet(t *testing.T, path string, uid int) {
	t.Helper()
	l, err := ListenPrivate(path)
	if err != nil {
		t.Fatal(err)
	}
	l.uid = uid
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_, _ = io.WriteString(conn, "hello")
			conn.Close()
		}
	}()
}

func TestPrivateSocket(t *testing.T) {
	for _, test := range []struct {
		name, folder string
		uid          int
		want         string
	}{
		{name: "own user", folder: "d", uid: os.Geteuid(), want: "hello"},
		{name: "long path", folder: strings.Repeat("d", 200), uid: os.Geteuid(), want: "hello"},
		{name: "other user", folder: "d", uid: os.Geteuid() + 1, want: ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), test.folder, "s")
			if err := os.Mkdir(filepath.Dir(path), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, nil, 0o666); err != nil { // as left by a killed process
				t.Fatal(err)
			}
			greet(t, path, test.uid)
			if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
				t.Errorf("the socket is %v, %v; want mode 0600", info, err)
			}
			conn, err := DialPrivate(t.Context(), path)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if got, err := io.ReadAll(conn); string(got) != test.want || err != nil {
				t.Errorf("read %q, %v; want %q", got, err, test.want)
			}
		})
	}
}
