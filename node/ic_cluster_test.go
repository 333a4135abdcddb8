package node

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// Reads move the time of an idle cluster on, in data certificates too. A certificate has the time of a round.
func TestICTimeInAnIdleCluster(t *testing.T) {
	c := startCluster(t, 1, nil)
	c.installProbe(c.client())
	u, installed := c.user(0, nil), c.nodes[0].Status().Time
	c.eventually("a later time", func() bool {
		value, _ := u.verify(u.post(u.request(envelope.Query, "certificate")).Reply.Arg).Lookup("time")
		got, _ := binary.Uvarint(value)
		return int64(got) > installed
	})
	got, _ := binary.Uvarint([]byte(strings.TrimPrefix(u.read("time"), "found ")))
	if now := c.nodes[0].Status().Time; int64(got) <= installed || int64(got) > now {
		t.Errorf("read_state has the time %d, the installation %d, the newest round %d", got, installed, now)
	}
}

// One request is sent again after a change of leader, a restart, and a transfer of the state to an empty replica.
func TestICRequestRunsOnce(t *testing.T) {
	c := startCluster(t, 3, func(cfg *Config) { cfg.CheckpointEvery, cfg.TrailingLogs = 5, 1 })
	client := c.client()
	c.installProbe(client)
	c.install(client, "counter")
	c.votersAre(0, 1, 2) // a joining replica cannot help to elect the next leader
	leader, follower := c.leader(), c.follower()
	first := c.user(follower, alice).request(envelope.Call, "later")
	c.want(c.user(follower, alice).send(first), counted(1))
	c.want(c.user(follower, nil, "Host", "probe.localhost").call("controller"), "replied 0")
	c.want(c.user(follower, alice).send(at(first, "rrkah", "rrkaa")), "400")
	c.want(c.user(follower, bob).status(first), "403")
	index := c.nodes[leader].Status().Raft.Last

	c.stop(leader)
	c.want(c.user(follower, alice).call("increment"), counted(2)) // the follower waits for the election
	c.want(c.user(follower, alice).send(first), counted(1))
	c.addUntil(client, "counter", func() bool { return c.cutBehind(index) })
	c.wipe(leader)
	c.comeBack(leader, client)
	for i := range c.nodes {
		c.stop(i)
	}
	for i := range c.nodes {
		c.start(i)
	}
	for i := range c.nodes {
		c.want(c.user(i, alice).send(first), counted(1))
		c.want(c.user(i, alice).status(first), counted(1))
		c.want(c.user(i, alice).query("count"), counted(2))
	}
	c.agree() // equal roots: the replica that got the state by transfer remembers the request too
}

// A token's role bounds a signed request, on a follower too.
func TestICWithTokens(t *testing.T) {
	a := newIssuer(t)
	c := startCluster(t, 2, func(cfg *Config) { a.equip(cfg); cfg.AllowOrigins = []string{devOrigin} })
	c.installProbe(a.client(c, a.write))
	user := func(header, path string) *icUser {
		u := c.user(c.follower(), alice)
		u.HTTP, u.URL = a.httpClient(header), strings.Replace(u.URL, "http:", "https:", 1)+path
		return u
	}
	for token, want := range map[string][2]string{
		"": {"401", "401"}, "mistyped": {"401", "401"}, a.read: {"replied", "403"}, a.write: {"replied", "replied"},
		a.backup: {"replied", "403"},
	} {
		for _, u := range []*icUser{user(token, ""), user("", "/token/"+token)} {
			c.want(u.query("count"), want[0])
			c.want(u.call("increment"), want[1])
		}
	}
	c.want(c.user(0, alice).query("count"), "400", "needs TLS")
	c.want(a.visit(c.nodes[0], "", "GET /api/v2/status"), "401")
	c.want(a.visit(c.nodes[0], "", "GET /token/"+a.write+"/v1/status"), "401")
	c.want(user(a.read, "").query("count"), counted(2))
}
