package callline

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
)

// Generated clients have these bytes in their code, so they must not change.
func TestCalls(t *testing.T) {
	for line, want := range map[string]Call{
		`7 app/update/Put?exact=1 3 4 c0 ["a b", 1]`: {ID: 7, Target: "app/update/Put?exact=1", Session: 3, Sequence: 4,
			Identity: "c0", Args: []byte(`["a b", 1]`)},
		`0 app/query/Get 0 0 - []`: {Target: "app/query/Get", Args: []byte("[]")},
		`7 cancel`:                 {ID: 7, IsCancel: true},
	} {
		if got, err := ParseCall([]byte(line)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v and %v", line, got, err)
		}
		if got := string(want.Append(nil)); got != line+"\n" {
			t.Errorf("got %q, want %q", got, line)
		}
	}

	for _, line := range []string{"", "cancel", "x cancel", "7 cancel 1", "7 app/query/Get", "7  0 0 - []",
		"-1 a 0 0 - []", "7 a 0 x - []", `{"canister":"kv"}`} {
		if got, err := ParseCall([]byte(line)); err == nil {
			t.Errorf("%q is %+v", line, got)
		}
	}
}

func TestOutcomes(t *testing.T) {
	const line = `7 200 true {"result": 1}`
	written := Outcome{ID: 7, Status: 200, Called: "true", Body: []byte("{\"result\":\n1}\n")}
	if got := string(written.Append(nil)); got != line+"\n" {
		t.Errorf("got %q, want %q", got, line)
	}

	want := Outcome{ID: 7, Status: 503, Body: []byte("{}")}
	if got, ok := ParseOutcome([]byte("7 503 - {}")); !ok || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v and %v", got, ok)
	}
	if got, ok := ParseOutcome([]byte(`{"end":"the node is stopping now"}`)); ok {
		t.Errorf("the last line is %+v", got)
	}
}

func TestScannerRefusesALineWithoutAnEnd(t *testing.T) {
	var got []string
	lines := NewScanner(strings.NewReader("a\r\nb\nc"), MaxLineBytes)
	for lines.Scan() {
		got = append(got, lines.Text())
	}
	if strings.Join(got, " ") != "a b" || lines.Err() != errCutOff {
		t.Errorf("got %q and %v", got, lines.Err())
	}
}

func FuzzCall(f *testing.F) {
	f.Add([]byte("7 app/update/Put 3 4 c0 [1]"))
	f.Add([]byte("7 cancel"))
	f.Fuzz(func(t *testing.T, line []byte) {
		call, err := ParseCall(line)
		if err != nil {
			return
		}
		written := call.Append(nil)
		again, err := ParseCall(written[:len(written)-1])
		if err != nil || !bytes.Equal(again.Append(nil), written) {
			t.Errorf("%q has become %+v: %v", line, again, err)
		}
	})
}
