package clustertest

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// ownText is the text with which testdata/kv fails.
const ownText = `kv.put kv.invariant_x, canister trapped: there is no canister "kv", replied with Err`

type kvEntry struct {
	OwnKey string
	Puts   int
}

// kvModel takes the program's context, and expects a count of 7.
type kvModel struct{}

func (kvModel) Put(ctx context.Context, _ Call, key string) (kvEntry, error) {
	return kvEntry{key, 7}, ctx.Err()
}

func TestFailuresOfAGoPackage(t *testing.T) {
	longtest.Require(t, "builds a Go package")
	options := func(layer Layer) Options {
		return Options{Programs: []Program{{Path: "testdata/kv"}}, Seeds: 1, Duration: minDuration, Layer: layer}
	}
	own := regexp.QuoteMeta(ownText)

	t.Run("a property", func(t *testing.T) {
		withoutShrinking(t)
		onBothLayers(t, func(t *testing.T, layer Layer) {
			mustFail(t, options(layer), func(c *Client) {
				c.Call("Fail")
				for range 3 {
					c.Call("Put", "a")
				}
			}, `^(after round \d+, )?kv.InvariantX failed: `+own+"\n", `Put\("a"\) → {"OwnKey"`)
		})
	})

	t.Run("a panic", func(t *testing.T) {
		mustFail(t, options(NoRaft), func(c *Client) { c.Call("Fail"); c.Call("Crash") },
			`^Crash\(\) trapped: panic: `+own, `Fail\(\) → error: `+own, `Crash\(\) → error: trapped: panic: `+own)
	})

	t.Run("a wrong reply", func(t *testing.T) {
		o, f := options(NoRaft), folders{cases: t.TempDir(), reports: t.TempDir()}
		o.Model = func() any { return kvModel{} }
		err := run(t, o, func(c *Client) {
			for c.Loop() {
				c.Call("Put", "a")
			}
		}, f)
		mustMatch(t, err, `^Put\("a"\) disagrees with the model\n got: {"OwnKey":"a","Puts":1}\n`+
			`want: {"OwnKey":"a","Puts":7}\n`, `Put\("a"\) → {OwnKey: "a", Puts: 1}\n`)

		// A saved case is compared with the test's calls, also by later releases.
		saved, _ := filepath.Glob(filepath.Join(f.cases, "*.json"))
		if len(saved) != 1 {
			t.Fatalf("the saved cases are %v", saved)
		}
		text, _ := os.ReadFile(saved[0])
		if strings.Count(string(text), `"put(\"a\")`) < 2 {
			t.Errorf("the failure and its step lack the stored spelling:\n%s", text)
		}
	})

	t.Run("replies keep their spelling", func(t *testing.T) {
		o := options(NoRaft)
		o.Programs[0].MayPanic = true
		Run(t, o, func(c *Client) {
			crash, _, _ := strings.Cut(c.Call("Crash").Err().Error(), ", at kv.go:")
			for _, tc := range []struct{ got, want string }{
				{c.Call("Put", "a").String(), `{"OwnKey":"a","Puts":1}`},
				{c.Call("Fail").Err().Error(), ownText},
				{crash, "trapped: canister trapped: panic: " + ownText},
			} {
				if tc.got != tc.want {
					c.Errorf("got %s, want %s", tc.got, tc.want)
				}
			}
		})
	})
}

// The list shows calls in JSON with Go's values.
func TestCallsInJSONHaveGoSpelling(t *testing.T) {
	longtest.Require(t, "builds a Go package")
	o := Options{Programs: []Program{{Path: "testdata/shop"}}, Layer: NoRaft}
	const item = `{Name: "a", Count: 2, Tags: ["b"], Added: 2030-01-01T00:00:00Z}`
	mustFail(t, o, func(c *Client) {
		for _, call := range []httpCall{
			{path: "Add", body: `[{"added":"2030-01-01T00:00:00Z","tags":["b"],"count":2,"name":"a"}]`},
			{path: "Add", body: `[{"count":-1}]`},
			{path: "Hold", body: `[3000000000]`},
			{path: "Reset"},
		} {
			_, _ = c.HTTPClient().Post(c.URLs()[0]+"/v2/json/shop/update/"+call.path, "", strings.NewReader(call.body))
		}
		c.Error("the end")
	}, regexp.QuoteMeta("Add("+item+") → ("+item+", 2)\n"), `Count: -1, .* → error: negative count\n`,
		`Hold\(3s\) → 6s\n`, `Reset\(\) → ok\n`)
}
