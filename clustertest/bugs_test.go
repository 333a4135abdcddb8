package clustertest

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// storeModel is the specification of testdata/store.
type storeModel struct {
	entries       map[string]modelEntry
	writes, token int
	queue         []int
	lockedUntil   time.Time
}

type modelEntry struct {
	value, version int
	expires        time.Time
}

func newStoreModel() any { return &storeModel{entries: map[string]modelEntry{}} }

func (m *storeModel) Get(c Call, key string) (value, version int) {
	if e := m.entries[key]; e.expires.IsZero() || c.Time.Before(e.expires) {
		return e.value, e.version
	}
	return 0, 0
}

func (m *storeModel) Put(c Call, key string, value int, ttl time.Duration) {
	m.writes++
	e := modelEntry{value: value, version: m.writes}
	if ttl > 0 {
		e.expires = c.Time.Add(ttl)
	}
	m.entries[key] = e
}

func (m *storeModel) Swap(c Call, key string, version, value int) error {
	if _, now := m.Get(c, key); now != version {
		return errors.New("conflict")
	}
	m.Put(c, key, value, 0)
	return nil
}

func (m *storeModel) Delete(key string) { delete(m.entries, key) }
func (m *storeModel) Push(n int)        { m.queue = append(m.queue, n) }

func (m *storeModel) Pop() (n *int) {
	if len(m.queue) > 0 {
		n, m.queue = &m.queue[0], m.queue[1:]
	}
	return n
}

func (m *storeModel) Lock(c Call, _ string) int {
	if c.Time.Before(m.lockedUntil) {
		return 0
	}
	m.token, m.lockedUntil = m.token+1, c.Time.Add(time.Second)
	return m.token
}

// useStore makes every kind of call, with and without a session.
func useStore(c *Client) {
	c.Parallel(4, func(c *Client) {
		for c.Loop() {
			key, n := string(rune('a'+c.Rand.IntN(2))), 1+c.Rand.IntN(99)
			switch c.Rand.IntN(8) {
			case 0:
				c.Try("Put", key, n, time.Duration(c.Rand.IntN(2))*time.Second)
			case 1:
				var value, version int
				c.Stale("Get", key).Scan(&value, &version)
				c.Call("Swap", key, version, n)
			case 2:
				c.Call("Delete", key)
			case 3:
				c.Try("Push", n)
			case 4:
				c.Call("Pop")
			case 5:
				c.Call("Lock", fmt.Sprint("owner", c.ID))
			default:
				c.Call("Get", key)
			}
		}
	})
}

// checkShrunk fails the test if a failure was not shrunk to the given number of steps.
func checkShrunk(t *testing.T, text string, most int) {
	t.Helper()
	m := regexp.MustCompile(`shrunk from .* to (\d+) step`).FindStringSubmatch(text)
	if m == nil {
		t.Fatal("the failure was not shrunk")
	}
	if n, _ := strconv.Atoi(m[1]); n > most {
		t.Errorf("the failure was shrunk to %d steps, want at most %d", n, most)
	}
}

// None of these bugs breaks the order of rounds or the agreement of replicas.
func TestModelFindsWrongReplies(t *testing.T) {
	longtest.Require(t, "builds a Go package")
	for _, c := range []struct {
		bug, want string
		steps     int
	}{
		{bug: "cache outlives delete", want: `(?s)Get\("."\) disagrees.*want: 0, 0`, steps: 3},
		{bug: "overwrite keeps expiry", want: `disagrees with the model`, steps: 4},
		{bug: "swap of a missing key", want: `(?s)Swap\(.*got: ok\nwant: error: conflict`, steps: 5},
		{bug: "full queue drops", want: `Pop\(\) disagrees`, steps: 10},
		{bug: "token is reused", want: `(?s)Lock\("owner."\) disagrees.*got: 1\nwant: 2`, steps: 2},
	} {
		t.Run(c.bug, func(t *testing.T) {
			checkShrunk(t, mustFail(t, Options{Programs: store(t, c.bug), Model: newStoreModel}, useStore, c.want),
				c.steps)
		})
	}
	t.Run("fixed", func(t *testing.T) {
		Run(t, Options{Programs: store(t, ""), Model: newStoreModel, Seeds: 1}, useStore)
	})
}

func get(r Reply) (value, version int) {
	r.Scan(&value, &version)
	return value, version
}

// counting returns a test in which add must add 1 to a key, and report whether it has.
func counting(add func(c *Client) bool) func(*Client) {
	return func(c *Client) {
		added := make([]int, 3)
		c.Parallel(2, func(c *Client) {
			for c.Loop() {
				if add(c) {
					added[c.ID]++
				}
			}
		})
		if value, _ := get(c.Call("Get", "n")); value != added[1]+added[2] {
			c.Errorf("the count is %d after %d additions", value, added[1]+added[2])
		}
	}
}

// clientBugs are tests of clients that have a bug unless they are fixed.
var clientBugs = map[string]func(fixed bool) func(*Client){
	"blind retry": func(fixed bool) func(*Client) {
		return counting(func(c *Client) bool {
			if fixed {
				return c.Call("Add", "n", 1).Err() == nil
			}
			for c.Try("Add", "n", 1).Err() != nil {
				time.Sleep(100 * time.Millisecond)
			}
			return true
		})
	},
	"unknown outcome taken for failure": func(fixed bool) func(*Client) {
		return counting(func(c *Client) bool {
			if fixed {
				return c.Call("Add", "n", 1).Err() == nil
			}
			return c.Try("Add", "n", 1).Err() == nil
		})
	},
	"lost update": func(fixed bool) func(*Client) {
		return counting(func(c *Client) bool {
			value, version := get(c.Call("Get", "n"))
			if fixed {
				return c.Call("Swap", "n", version, value+1).Err() == nil
			}
			return c.Call("Put", "n", value+1, 0).Err() == nil
		})
	},
	"stale read": func(fixed bool) func(*Client) {
		return func(c *Client) {
			read := c.Stale
			if fixed {
				read = c.Call
			}
			for c.Loop() {
				n := c.Rand.Int()
				c.Call("Put", "k", n, 0)
				if value, _ := get(read("Get", "k")); value != n {
					c.Errorf("read %d after writing %d", value, n)
				}
			}
		}
	},
	// The lease is counted from the reply's arrival, not from the request.
	"lost lease": func(fixed bool) func(*Client) {
		return func(c *Client) {
			var holders atomic.Int32
			c.Parallel(3, func(c *Client) {
				for c.Loop() {
					var token int
					granted := time.Now()
					if c.Call("Lock", fmt.Sprint(c.ID)).Scan(&token); !fixed {
						granted = time.Now()
					}
					if left := time.Until(granted.Add(900 * time.Millisecond)); token != 0 && left > 0 {
						if holders.Add(1) > 1 {
							c.Error("two clients hold the lock")
						}
						time.Sleep(left)
						holders.Add(-1)
					}
				}
			})
		}
	},
}

func TestAssertionsFindClientBugs(t *testing.T) {
	longtest.Require(t, "builds a Go package")
	for name, test := range clientBugs {
		t.Run(name, func(t *testing.T) {
			text := mustFail(t, Options{Programs: store(t, "")}, test(false), `^bugs_test.go:\d+: client \d: `)
			checkShrunk(t, text, 4)
		})
		t.Run(name+" fixed", func(t *testing.T) {
			Run(t, Options{Programs: store(t, ""), Layer: NoRaft, Seeds: 1, Duration: minDuration,
				Without: []string{"clock"}}, test(true))
		})
	}
}
