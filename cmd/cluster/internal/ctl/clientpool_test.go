package ctl

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

func TestPoolReadsItsCredentialsAgain(t *testing.T) {
	var token atomic.Value
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token.Store(r.Header.Get("Authorization"))
		fmt.Fprint(w, "{}")
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	address := server.Listener.Addr().String()

	t.Chdir(t.TempDir())
	write := func(name string, text []byte) {
		if err := os.WriteFile(name, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("token", []byte("old"))
	write("ca", otherAuthority(t))

	var o ClientOptions
	c := &cobra.Command{}
	c.SetContext(t.Context())
	o.Register(c)
	if err := c.ParseFlags([]string{"--node", address, "--ca", "ca", "--token-file", "token"}); err != nil {
		t.Fatal(err)
	}
	pool, err := NewClientPool(c, &o)
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	ask := func() error {
		pool.reread = time.Time{} // as after a second
		client, err := pool.Client(address)
		if err == nil {
			_, err = client.Status(t.Context(), address)
		}
		return err
	}

	if ask() == nil {
		t.Fatal("another authority is trusted")
	}
	write("ca", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	for _, step := range []struct{ file, want string }{{"old", "old"}, {"", "old"}, {"new\n", "new"}} {
		write("token", []byte(step.file))
		if err := ask(); err != nil || token.Load() != "Bearer "+step.want {
			t.Errorf("with the file %q: sent %q, %v", step.file, token.Load(), err)
		}
	}
}

func otherAuthority(t *testing.T) []byte {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{IsCA: true, BasicConstraintsValid: true, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}
