package wording

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

// marked shows the parts that may vary: <method>, [words that mention a canister] and {stored|in Go}.
func marked(t Text) string {
	var b strings.Builder
	for _, p := range t {
		switch {
		case !(Text{p}).Varies():
			b.WriteString(p.Stored)
		case p.Kind == KindMethod:
			b.WriteString("<" + p.Stored + ">")
		case p.Kind == KindWords:
			b.WriteString("[" + p.Stored + "]")
		default:
			b.WriteString("{" + p.Stored + "|" + p.InGo + "}")
		}
	}
	return b.String()
}

func TestParts(t *testing.T) {
	const own = `kv.put: canister trapped: there is no canister "kv"`
	put := Method("kv.put")
	failed := Errorf("install canister %s: %w", "kv", errors.New(own))
	_, afterColon, _ := Format("a: %s", put).Cut(": ")

	for _, tc := range []struct {
		name string
		text Text
		want string
	}{
		{"arguments", Format("%s of canister %q: %s, 100%% %3d", put, "kv", own, 1),
			`<kv.put>[ of canister ]"kv": ` + own + ", 100%   1"},
		{"an indexed argument", Format("%s %[1]s canister", put), "<kv.put> kv.put canister"},
		{"a wrapped error", OfError(fmt.Errorf("canister: %w", failed)), "canister: [install canister ]kv: " + own},
		{"joined errors", OfError(errors.Join(io.EOF, failed)), "EOF\n[install canister ]kv: " + own},
		{"a trap", Answer("trapped: canister trapped: " + own), "trapped: {canister trapped: |}" + own},
		{"a trap after growth", Outcome("trapped", "growth was refused at the limit M of 1: canister trapped: x"),
			"growth was refused at the limit M of 1: {canister trapped: |}x"},
		{"a reject", Outcome("rejected", "canister trapped: "+own), "canister trapped: " + own},
		{"an error in a reply", Outcome("replied", own), own},
		{"a refusal", Outcome("refused", `there is no canister "canister"`), `[there is no canister ]"canister"`},
		{"a property", Property("kv.invariant_x failed: " + own), "<kv.invariant_x> failed: " + own},
		{"an upgrade", Property("kv:upgrade ended trapped: canister trapped: " + own),
			"<kv:upgrade> ended trapped: {canister trapped: |}" + own},
		{"no upgrade", Reason("failed: it ended trapped: canister trapped: x"),
			"failed: it ended trapped: canister trapped: x"},
		{"a title", Titled("kv.get with kv.put"), "<kv.get> with kv.put"},
		{"a cut", afterColon, "<kv.put>"},
		{"a shortened name", Concat(put, put).Edited("kv.putkv.p…"), "<kv.put>kv.p…"},
		{"an ellipsis in place of a dash", Verbatim("a–b").Edited("a…").Escaped(), "a…"},
		{"control codes", Concat(put, Verbatim("\x1b\n")).Escaped(), `<kv.put>\x1b\n`},
		{"a missing inner text", Within("a kv.put", Method("kv.get"), nil, put), "a <kv.put>"},
	} {
		if got := marked(tc.text); got != tc.want {
			t.Errorf("%s:\n got %s\nwant %s", tc.name, got, tc.want)
		}
	}
}

func TestErrorfWraps(t *testing.T) {
	if err := Errorf("canister: %w", io.EOF); !errors.Is(err, io.EOF) {
		t.Errorf("%v does not wrap its argument", err)
	}
}

func TestBook(t *testing.T) {
	type verdict struct {
		Book
		Sentence string
	}
	var v, received verdict
	v.Sentence = Record(&v, Format("%s failed", Method("kv.put")))
	if text, _ := json.Marshal(v); string(text) != `{"Sentence":"kv.put failed"}` {
		t.Errorf("the JSON is %s", text)
	}

	var sent []Text
	text, _ := json.Marshal(Export(&v))
	if err := json.Unmarshal(text, &sent); err != nil {
		t.Fatal(err)
	}
	Import(&received, sent)
	if got := marked(Of(&received, v.Sentence)); got != "<kv.put> failed" {
		t.Errorf("got %s after an import", got)
	}
	if got := Of(&v, "kv.put failed again"); got.Varies() {
		t.Errorf("got %s for a text that was not recorded", marked(got))
	}
}

// Splitting never changes the stored spelling.
func FuzzStoredSpelling(f *testing.F) {
	f.Add("kv.invariant_x trapped: canister trapped: no", "kv.invariant_x …")
	f.Add(`refused: canister "kv" is stopped`, "")
	f.Fuzz(func(t *testing.T, s, edited string) {
		for _, text := range []Text{Property(s), Answer(s), Titled(s), Within(s, Method(edited))} {
			if text.String() != s || text.Edited(edited).String() != edited {
				t.Errorf("%q became %q, and %q became %q", s, text, edited, text.Edited(edited))
			}
		}
	})
}
