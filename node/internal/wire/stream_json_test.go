package wire

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
)

// fill sets the fields of a struct whose bits are set in mask, and returns the remaining bits. It uses reflection so
// that a new field fails the test until AppendJSON knows it.
func fill(v reflect.Value, mask uint32, number uint64, text string) uint32 {
	for i := range v.NumField() {
		field, set := v.Field(i), mask&1 == 1
		mask >>= 1
		switch own := fmt.Sprint(text, i); {
		case !set:
		case field.CanUint():
			field.SetUint(number + uint64(i))
		case field.CanInt():
			field.SetInt(int64(number) + int64(i))
		case field.Kind() == reflect.Bool:
			field.SetBool(true)
		case field.Kind() == reflect.Pointer:
			field.Set(reflect.New(field.Type().Elem()))
			mask = fill(field.Elem(), mask, number, text)
		case field.Type() == reflect.TypeFor[[]string]():
			field.Set(reflect.ValueOf([]string{own}))
		default:
			field.Set(reflect.ValueOf(own).Convert(field.Type()))
		}
	}
	return mask
}

func FuzzLineEncoding(f *testing.F) {
	const usualOutcome = 1<<14 - 1
	for bit := range 32 {
		f.Add(usualOutcome^uint32(1)<<bit, uint64(1), "a")
	}
	for c := range 256 {
		f.Add(uint32(usualOutcome), uint64(c)<<56+1, string([]byte{byte(c)}))
	}
	f.Add(uint32(usualOutcome), uint64(1), "ä𝄞\u2028")
	f.Fuzz(func(t *testing.T, mask uint32, number uint64, text string) {
		for _, line := range []interface{ AppendJSON([]byte) []byte }{new(MessageLine), new(OutcomeLine)} {
			fill(reflect.ValueOf(line).Elem(), mask, number, text)
			got, want := line.AppendJSON(nil), JSONLine(line)
			if !bytes.Equal(got, want) {
				t.Fatalf("got %s want %s", got, want)
			}
			compareDecoding(t, bytes.TrimSuffix(got, []byte("\n")))
		}
	})
}

// compareDecoding checks that encoding/json agrees about a line that either fast decoder accepts, and reports whether
// one did.
func compareDecoding(t *testing.T, line []byte) bool {
	t.Helper()
	defaults := MessageLine{ID: 7, Caller: "2vxsx-fae"}
	got, want := defaults, defaults
	isMessage := got.decodeUsual(line)
	if isMessage && want.decodeAny(line) != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%q: got %+v, want %+v", line, got, want)
	}
	var wanted OutcomeLine
	outcome, isOutcome := decodeUsualOutcome(line)
	if isOutcome && (json.Unmarshal(line, &wanted) != nil || !reflect.DeepEqual(outcome, wanted)) {
		t.Errorf("%q: got %s, want %s", line, JSONLine(outcome), JSONLine(wanted))
	}
	return isMessage || isOutcome
}

func usualLines() (lines []string) {
	for _, line := range []any{
		MessageLine{Canister: "kv", Method: "put", Arg: []byte("a=12"), Session: 1, Sequence: 2, Caller: "aaaaa-aa"},
		MessageLine{ID: 1<<64 - 1, Text: "\"ä\\\n", Query: true, Timeout: "5s"},
		OutcomeLine{ID: 1, Code: 200, Called: true, Response: &Response{Status: fsm.StatusReplied, Reply: []byte("<"),
			ReplyText: "<", RejectCode: 1<<32 - 1, Time: 1<<63 - 1, Node: "n1"}},
	} {
		lines = append(lines, strings.TrimSpace(string(JSONLine(line))))
	}
	return append(lines, `{"canister":"kv","method":"get","arg":""}`)
}

// The fast decoders take the usual lines, and are right about all lines that differ from those in one byte.
func TestUsualLines(t *testing.T) {
	for _, line := range usualLines() {
		if !compareDecoding(t, []byte(line)) {
			t.Errorf("not decoded without encoding/json: %s", line)
		}
		for i := range len(line) {
			compareDecoding(t, []byte(line[:i]))
			for _, c := range []string{"", "0", "9", "-", ".", `"`, `\`, "=", " ", "\n", "\xff", "}"} {
				compareDecoding(t, []byte(line[:i]+c+line[i:]))
				compareDecoding(t, []byte(line[:i]+c+line[i+1:]))
			}
		}
	}
}

func FuzzLineDecoding(f *testing.F) {
	for _, line := range usualLines() {
		f.Add([]byte(line))
	}
	f.Fuzz(func(t *testing.T, line []byte) { compareDecoding(t, line) })
}
