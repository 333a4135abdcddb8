package node

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/browser"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// logIn opens a replica's dashboard in a new browser, which trusts that replica's key and has the token as password.
func (a *issuer) logIn(n *Node, token string) *browser.Page {
	conn, err := tls.Dial("tcp", n.HTTPAddr(), a.tls)
	a.check(err)
	key := sha256.Sum256(conn.ConnectionState().PeerCertificates[0].RawSubjectPublicKeyInfo)
	a.check(conn.Close())
	page := browser.Open(a.t, "--ignore-certificate-errors-spki-list="+base64.StdEncoding.EncodeToString(key[:]))

	// A headless browser has no dialog for the login, but remembers that of a URL.
	page.Call("Page.enable", nil, nil)
	page.Call("Page.navigate", map[string]any{"url": "https://anybody:" + token + "@" + n.HTTPAddr() + "/help"}, nil)
	page.Call("Page.addScriptToEvaluateOnNewDocument", map[string]any{"source": pageProbes}, nil)
	page.Call("Page.navigate", map[string]any{"url": "https://" + n.HTTPAddr() + "/"}, nil)
	return page
}

func TestDashboardWithTLSAndTokens(t *testing.T) {
	longtest.Require(t, "builds a Go package, and starts two browsers")
	browser.Command(t) // skips before the build
	a := newIssuer(t)
	c, wasm := startForBoard(t, a.equip)
	c.installModule(a.client(c, a.write), "board", wasm)
	leader := c.leader()
	origin := "https://" + c.nodes[leader].HTTPAddr()
	writer, reader := a.logIn(c.nodes[leader], a.write), a.logIn(c.nodes[c.follower()], a.read)

	const agreed = "good: All 3 replicas run and agree."
	for _, page := range []*browser.Page{writer, reader} {
		page.Await(header, agreed)
		page.Evaluate(watchHeader)
	}

	// A form has the role of the token. Two empty posts keep the invariants true.
	const posts = 1 << 60
	reader.Evaluate(`send("Post", '[""]')`)
	reader.Await(`answer("Post").split(",")[0]`, "refused: the token has the role read")
	for i := range 2 {
		writer.Evaluate(`send("Post", '[""]')`)
		writer.Await(`answer("Post")`, fmt.Sprint(posts+i+1))
	}
	reader.Await(`answer("Copy0")`, fmt.Sprint(posts+2))

	// A login is for one origin, so the page of a lost replica stays, and says so. The other follows the new leader.
	c.stop(leader)
	writer.Await(`(`+header+`).includes("This replica does not answer") && document.querySelector("header").className`, "bad")
	writer.Await(`answer("InvariantEvenPosts").split(":")[0]`, "no answer")
	reader.Await(header, "open: 2 of 3 replicas run. Messages are answered.")
	reader.Evaluate(`send("Plus", "[1]")`)
	reader.Await(`answer("Plus")`, fmt.Sprint(posts+3))

	c.start(leader)
	for _, page := range []*browser.Page{writer, reader} {
		page.Await(header, agreed)
		page.Await(`wasFalselyGreen`, "false")
	}
	writer.Await(`location.origin + part("Post", "textarea").value`, origin+`[""]`)
	writer.Evaluate(`send("Refuse", "[]")`)
	writer.Await(`answer("Refuse")`, "error: <i>no</i>")
}
