package clustertest

import (
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func TestOnlyAnswersOfTheStateAreReused(t *testing.T) {
	longtest.Require(t, "builds a Go package")
	dir := testfiles.Write(t, map[string]string{"go.mod": "module app\ngo 1.27\n", "a.go": `package a
import ("crypto/rand"; "time")
type T struct{ data []byte }
func New() *T { return &T{[]byte("a")} }
func (t *T) Add() { t.data = append(t.data, 'b') }
//lockstep:query
func (t *T) Data(from int) []byte { return t.data[from:] }
//lockstep:query
func (t *T) Now() string { return time.Now().String() }
//lockstep:query
func (t *T) Secret() string { return rand.Text() }`})

	o := Options{Programs: []Program{{Path: dir, Name: "app"}}, Layer: NoRaft, Seeds: 1, Duration: minDuration}
	Run(t, o, func(c *Client) {
		expect := func(from int, want string) {
			var data []byte
			if err := c.Call("Data", from).Scan(&data); err != nil || string(data) != want {
				c.Errorf("Data(%d) is %q (%v), want %q", from, data, err, want)
			}
			clear(data)
		}
		expect(0, "a")
		expect(0, "a")
		expect(1, "")

		for _, method := range []string{"Now", "Secret"} {
			first := c.Call(method).String()
			time.Sleep(time.Second)
			if c.Call(method).String() == first {
				c.Errorf("%s has answered %s twice", method, first)
			}
		}

		m := c.run.cluster.(*network).machine
		m.mu.Lock()
		kept := len(m.answers.byQuery)
		m.mu.Unlock()
		if kept != 2 {
			c.Errorf("%d answers are kept, want those of Data", kept)
		}

		c.Call("Add")
		expect(0, "ab")
	})
}
