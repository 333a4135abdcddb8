package codec

import "testing"

// Logs store the suffixes, and sessions and states the rest, so the bytes are spelled out.
func TestStoredJSONForms(t *testing.T) {
	const call = "[]" + "\r\n\t\t\t\t \n\t\t\r\n\r" + " \r\r\t\t" + "\r\t\r "
	if got := "[]" + ErrorValuesSuffix(16384) + ExactSuffix(1) + SentinelsSuffix; got != call {
		t.Errorf("a call ends in %q, want %q", got, call)
	}
	if results, _ := WantsExact([]byte(call)); results != 1 || WantsErrorValues([]byte(call)) != 16384 {
		t.Errorf("%q asks for %d results and %d bytes", call, results, WantsErrorValues([]byte(call)))
	}

	r, _ := ParseJSONReply([]byte(sentinelsHeader + "\x00\x02no" + "\x13m.Err =eyJtI0UiOjd9"))
	if string(r.Text) != "no" || len(r.Sentinels) != 1 || string(r.Values) != `{"m#E":7}` {
		t.Errorf("the stored error is read as %+v", r)
	}

	if !IsStored([]byte("[1]\t\t\r\n")) {
		t.Error("the stored argument of New is taken for a new one")
	}
}
