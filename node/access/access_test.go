package access

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func says(t *testing.T, got any, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("got %v, want %q", got, want)
	}
}

// newAuthority has the replicas n1 and n2 and the token "app".
func newAuthority(t testing.TB) (a *Authority, token string) {
	a, err := Create(t.TempDir())
	check(t, err)
	t.Cleanup(func() { _ = a.Close() })
	issue(t, a, "n1", 24*time.Hour)
	issue(t, a, "n2", 24*time.Hour)
	path, err := a.AddToken("app", Read)
	check(t, err)
	token, err = ReadToken(path)
	check(t, err)
	return a, token
}

func issue(t testing.TB, a *Authority, id string, left time.Duration) {
	check(t, a.Issue(Member{ID: id, Expires: time.Now().Add(left)}))
}

func load(t testing.TB, a *Authority, id string) *Keys {
	k, err := Load(Files{id, a.path(id), a.path(id, TokensFile)})
	check(t, err)
	return k
}

// showing makes a replica present the certificate in a folder, even one that Load would refuse.
func showing(t *testing.T, k *Keys, dir string) *Keys {
	var err error
	k.identity.Load().own, err = tls.LoadX509KeyPair(dir+"/"+certificateFile, dir+"/"+keyFile)
	check(t, err)
	return k
}

var quiet = slog.New(slog.DiscardHandler)

func reload(all ...*Keys) {
	for _, k := range all {
		k.look(quiet)
		k.look(quiet)
	}
}

// meet returns the accepted side of a connection after a handshake, and the caller's error.
func meet(t *testing.T, server *Keys, handshake func(net.Conn) error) (*Conn, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer l.Close()
	near, err := net.Dial("tcp", l.Addr().String())
	check(t, err)
	far, err := l.Accept()
	check(t, err)
	t.Cleanup(func() { _, _ = near.Close(), far.Close() })
	accepted := server.Accept(far)
	var both sync.WaitGroup
	defer both.Wait()
	both.Go(func() { _, _ = accepted.Read(nil) })
	return accepted, handshake(near)
}

func dial(t *testing.T, from, to *Keys, expected string) (*Conn, error) {
	return meet(t, to, func(c net.Conn) error { _, err := from.Dial(t.Context(), c, expected); return err })
}

func ended(c *Conn) bool {
	_, err := io.WriteString(c, "x")
	return errors.Is(err, net.ErrClosed)
}

// Both sides check the other's certificate, and say what is wrong with it.
func TestReplicasProveTheirNames(t *testing.T) {
	a, _ := newAuthority(t)
	other, _ := newAuthority(t)
	issue(t, a, "old", -time.Minute)
	n1 := load(t, a, "n1")
	conn, err := dial(t, load(t, a, "n2"), n1, "n1")
	if id, _ := conn.Replica(); err != nil || id != "n2" {
		t.Errorf("%q, %v", id, err)
	}
	_, err = dial(t, load(t, a, "n2"), n1, "n3")
	says(t, err, `has the certificate of "n1", not of "n3"`)
	for dir, want := range map[string]string{other.path("n2"): "unknown authority", a.path("old"): "expired on"} {
		wrong := showing(t, load(t, a, "n2"), dir)
		_, err := dial(t, n1, wrong, "n2")
		says(t, err, want)
		conn, _ := dial(t, wrong, n1, "n1")
		id, err := conn.Replica()
		if says(t, err, want); id != "" {
			t.Errorf("%s proves the name %s", dir, id)
		}
	}
}

func TestClientsAreToldWhy(t *testing.T) {
	a, _ := newAuthority(t)
	other, _ := newAuthority(t)
	pool := poolOf(a.trusted)
	in := func(d time.Duration) func() time.Time { return func() time.Time { return time.Now().Add(d) } }
	for want, config := range map[string]*tls.Config{
		"<nil>":                   {RootCAs: pool, ServerName: "blog" + SiteSuffix},
		"ca.crt with --ca":        {RootCAs: poolOf(other.trusted), ServerName: "localhost"},
		`renew DIR "n1=db.test"`:  {RootCAs: pool, ServerName: "db.test"},
		"run cluster certs renew": {RootCAs: pool, ServerName: "localhost", Time: in(48 * time.Hour)},
		"protocol version":        {RootCAs: pool, ServerName: "localhost", MaxVersion: tls.VersionTLS12},
	} {
		_, err := meet(t, load(t, a, "n1"), func(c net.Conn) error { return tls.Client(c, config).Handshake() })
		says(t, Explain(err), want)
	}
}

func TestLoadRefuses(t *testing.T) {
	a, token := newAuthority(t)
	issue(t, a, "old", -time.Minute)
	list := func(text string) Files {
		path := t.TempDir() + "/tokens"
		check(t, os.WriteFile(path, []byte(text), secret))
		return Files{"n1", a.path("n1"), path}
	}
	line := "a read " + strings.Repeat("0", 64)
	for want, files := range map[string]Files{
		"expired on":                              {"old", a.path("old"), ""},
		`is the certificate of "n2"`:              {"n1", a.path("n2"), ""},
		"name the replica's own folder":           {"n1", a.dir, ""},
		"is not a list of tokens":                 list(token),
		`version "2", this program reads version`: list("lockstep-tokens 2\n"),
		"line 2: expected":                        list("lockstep-tokens 1\na read " + token),
		"line 3: an earlier line":                 list("lockstep-tokens 1\n" + line + "\n" + line),
		"<nil>":                                   list("\ufefflockstep-tokens 1\r\n" + line + " # note\r\n"),
	} {
		_, err := Load(files)
		if says(t, err, want); strings.Contains(fmt.Sprint(err), token) {
			t.Errorf("the token is in the error: %v", err)
		}
	}
}

// Half-copied files only cause a warning. Old and new files work together, even after the authority was extended.
func TestRenewal(t *testing.T) {
	a, _ := newAuthority(t)
	issue(t, a, "n1", 20*time.Minute)
	n1, n2 := load(t, a, "n1"), load(t, a, "n2")
	says(t, n1.Warnings(), "expires on")
	check(t, os.Rename(a.path("n2", keyFile), a.path("n1", keyFile)))
	reload(n1)
	says(t, n1.Warnings(), "is not the key of tls.crt")
	before, err := dial(t, n2, n1, "n1")
	check(t, err)

	check(t, a.Extend())
	issue(t, a, "n1", 100*time.Hour)
	reload(n1)
	after, err := dial(t, n2, n1, "n1")
	check(t, errors.Join(err, after.refused))
	if time.Until(n1.Expires()) < 99*time.Hour || len(n1.Warnings()) > 0 || ended(before) {
		t.Errorf("expires %v, warnings %v, old connection ended: %v", n1.Expires(), n1.Warnings(), ended(before))
	}
}

func TestWithdrawalEndsConnections(t *testing.T) {
	a, token := newAuthority(t)
	n1 := load(t, a, "n1")
	replica, err := dial(t, load(t, a, "n2"), n1, "n1")
	check(t, err)
	client, err := meet(t, n1, func(c net.Conn) error {
		return tls.Client(c, &tls.Config{RootCAs: poolOf(a.trusted), ServerName: "localhost"}).Handshake()
	})
	check(t, err)
	_, err = client.Admit(token)
	check(t, err)
	check(t, a.RevokeToken("app"))
	if n1.look(quiet); ended(client) {
		t.Error("a file counts at the first look, when its copy may be under way")
	}
	if n1.look(quiet); !ended(client) || ended(replica) {
		t.Errorf("after the revocation: client ended %v, replica ended %v", ended(client), ended(replica))
	}
	other, _ := newAuthority(t)
	check(t, errors.Join(os.RemoveAll(a.path("n1")), os.Rename(other.path("n1"), a.path("n1"))))
	if reload(n1); !ended(replica) {
		t.Error("a connection has outlived its authority")
	}
}

func TestCommandsAtOnceLoseNoToken(t *testing.T) {
	a, _ := newAuthority(t)
	check(t, a.Close())
	var all sync.WaitGroup
	for i := range 6 {
		all.Go(func() {
			if own, err := Open(a.dir); err == nil {
				defer own.Close()
				_, _ = own.AddToken(fmt.Sprint("t", i), Write)
			}
		})
	}
	all.Wait()
	if n := len(*load(t, a, "n1").tokens.Load()); n != 7 {
		t.Errorf("%d tokens, want 7", n)
	}
}

func TestSecretsAreTheOwners(t *testing.T) {
	a, _ := newAuthority(t)
	for _, name := range []string{authorityKeyFile, "app.token", "n1/" + keyFile} {
		if info, err := os.Stat(a.path(name)); err != nil || info.Mode() != 0o600 {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
}

// Version 1 of the list stays readable. The hash is that of "abc".
const tokensOfVersion1 = "lockstep-tokens 1\napp write ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad\n"

func TestStoredTokensOpen(t *testing.T) {
	a, _ := newAuthority(t)
	for _, want := range []Role{"read", "backup", "write"} {
		list := strings.Replace(tokensOfVersion1, "write", string(want), 1)
		check(t, os.WriteFile(a.path("n1", TokensFile), []byte(list), public))
		conn := load(t, a, "n1").Accept(nil)
		var role Role
		if n := testing.AllocsPerRun(10, func() { role, _ = conn.Admit("abc") }); n != 0 || role != want {
			t.Errorf("role %q, want %q; %v allocations", role, want, n)
		}
	}
}

// A replica that lacks the role backup rejects a list with it. So tokens of the other roles must leave the list as such
// a replica reads it, also after a backup token has come and gone.
func TestOnlyABackupTokenNeedsNewReplicas(t *testing.T) {
	a, _ := newAuthority(t)
	earlier := regexp.MustCompile(`^lockstep-tokens 1\n(#.*\n|\S+ (read|write) [0-9a-f]{64}\n)*$`)
	isEarlier := func() bool {
		text, err := os.ReadFile(a.path("n1", TokensFile))
		check(t, err)
		return earlier.Match(text)
	}

	if _, err := a.AddToken("writer", Write); err != nil || !isEarlier() {
		t.Errorf("a write token changes the format: %v", err)
	}
	if _, err := a.AddToken("archive", Backup); err != nil || isEarlier() {
		t.Errorf("a backup token is not listed: %v", err)
	}
	if err := a.RevokeToken("archive"); err != nil || !isEarlier() {
		t.Errorf("a revoked backup token changes the format: %v", err)
	}
}

func FuzzTokens(f *testing.F) {
	f.Add(tokensOfVersion1)
	f.Fuzz(func(t *testing.T, text string) {
		tokens, _ := parseTokens("", text)
		if again, err := parseTokens("", string(encodeTokens(tokens))); err != nil || fmt.Sprint(again) != fmt.Sprint(tokens) {
			t.Errorf("%v became %v, %v", tokens, again, err)
		}
	})
}

func BenchmarkAdmit(b *testing.B) {
	a, token := newAuthority(b)
	conn := load(b, a, "n1").Accept(nil)
	b.ReportAllocs()
	for b.Loop() {
		if role, err := conn.Admit(token); role != Read {
			b.Fatal(err)
		}
	}
}
