package httpapi

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
	"github.com/lockstep-raft/lockstep/internal/guest/codec"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

var wideInterface = metadata.InterfaceHeader + metadata.JSONLine + `service : () -> {
  "fits" : (vec nat8) -> (vec record { "` + strings.Repeat("long", 50) + `" : bool }) query;
  "fill" : (vec record { a : int64; b : int64; c : int64; d : int64 }) -> () query;
  "put" : (text) -> ();
}`

// serveGo starts a server whose canisters are Go programs with wideInterface.
func serveGo(t *testing.T, reply []byte, queueBytes int) (*fakeNode, *Server) {
	f := &fakeNode{id: "n1", leader: "n1", did: wideInterface, reply: reply, queueBytes: queueBytes}
	return f, serve(t, f)
}

// postJSON returns the status and the length of a response.
func postJSON(t *testing.T, s *Server, path, body string) (code int, length int64) {
	response, err := http.Post("http://"+s.Addr()+path, "", strings.NewReader(body))
	if err != nil {
		t.Error(err)
		return 0, 0
	}
	defer response.Body.Close()
	length, _ = io.Copy(io.Discard, response.Body)
	return response.StatusCode, length
}

// Each query has 2 MB of numbers, and a result of 20 MB. A tree of one such argument takes over 100 MiB.
func TestV1WithinMemoryCap(t *testing.T) {
	const variable, queries, capBytes = "LOCKSTEP_TEST_CAPPED", 16, 160 << 20
	info, _ := debug.ReadBuildInfo()
	if !longtest.Enabled() || slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("takes seconds, and the race detector's memory would count")
	}
	if os.Getenv(variable) == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), variable+"=1", "GOGC=100", "GOMAXPROCS=4")
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v: %.2000s", err, out)
		}
		return
	}

	const records = 100_000
	d, err := candid.Parse(wideInterface)
	if err != nil {
		t.Fatal(err)
	}
	reply := append(binary.AppendUvarint(candid.Header(d.Methods["fits"].Results), records), make([]byte, records)...)
	_, s := serveGo(t, reply, 128<<20)
	body := "[[0" + strings.Repeat(",0", 1_000_000) + "]]"

	// The collector keeps the process near its limit for as long as the live data fits.
	debug.SetMemoryLimit(capBytes * 3 / 4)
	before := peakBytes(t)
	var wg sync.WaitGroup
	for range queries {
		wg.Go(func() {
			code, length := postJSON(t, s, "/v1/json/app/query/Fits", body)
			if code != http.StatusOK || length < 200*records {
				t.Errorf("got status %d and %d bytes", code, length)
			}
		})
	}
	wg.Wait()
	if grown := peakBytes(t) - before; grown > capBytes {
		t.Errorf("the queries took %d MiB, want at most %d", grown>>20, capBytes>>20)
	}
}

// peakBytes returns the most memory that the process has had resident.
func peakBytes(t *testing.T) int {
	status, _ := os.ReadFile("/proc/self/status")
	match := regexp.MustCompile(`VmHWM:\s*(\d+) kB`).FindSubmatch(status)
	if match == nil {
		t.Fatal("/proc/self/status has no VmHWM")
	}
	kibibytes, _ := strconv.Atoi(string(match[1]))
	return kibibytes << 10
}

// Missing fields are filled in, so a short body can stand for a long argument.
func TestV1ChargesTheConvertedArgument(t *testing.T) {
	_, s := serveGo(t, []byte("DIDL\x00\x00"), 1<<20)
	for records, want := range map[int]int{
		10_000:  http.StatusOK,
		50_000:  http.StatusTooManyRequests,
		100_000: http.StatusRequestEntityTooLarge,
	} {
		body := "[[{}" + strings.Repeat(",{}", records) + "]]"
		if code, _ := postJSON(t, s, "/v1/json/app/query/Fill", body); code != want {
			t.Errorf("%d records: got status %d, want %d", records, code, want)
		}
	}
}

func TestV1RunsFewLargeConversions(t *testing.T) {
	_, s := serveGo(t, nil, 1<<20)
	ended, cancel := context.WithCancel(t.Context())
	cancel()

	var nest func(n int)
	nest = func(n int) {
		if n < largeConversions {
			_ = s.convert(t.Context(), smallConversion+1, func() { nest(n + 1) })
			return
		}
		if s.convert(ended, smallConversion+1, func() {}) == nil {
			t.Error("another large conversion has run")
		}
		if err := s.convert(t.Context(), smallConversion, func() {}); err != nil {
			t.Errorf("a small conversion: %v", err)
		}
	}
	nest(0)
}

func TestV2ReadsOnlyBeforeARefusal(t *testing.T) {
	for path, want := range map[string]string{
		"/v2/json/app/update/Put": "200 update app 0.0",
		"/v2/json/app/update/Put?canisterId=ryjl3-tyaaa-aaaaa-aaaba-cai": "200 update app 0.0",
		"/v2/json/app/update/Put?exact=1":                                "200 update app 0.0",
		"/v2/json/app/update/Put?exact=yes":                              "400 wait",
		"/v2/json/app/update/Missing":                                    "404 wait",
	} {
		f, s := serveGo(t, codec.JSONReply{Text: []byte("null")}.Append(nil), 1<<20)
		code, _ := postJSON(t, s, path, `"a"`)
		if got := fmt.Sprint(code, " ", f.recorded()); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}

// An upgrade to the module of an earlier release may come between the server's check and the call.
func TestV2ExplainsTheRejectionOfAnOlderModule(t *testing.T) {
	_, err := codec.Decode([]byte("[]"), nil)
	rejected := wire.Answer{Result: fsm.Result{Status: fsm.StatusRejected, Text: err.Error(), Fuel: 1}}
	if j := answerV2(goResult{Answer: rejected, canister: "app"}); !strings.Contains(*j.Error, "build it again") {
		t.Errorf("got %s: %s", j.Outcome, *j.Error)
	}
}
