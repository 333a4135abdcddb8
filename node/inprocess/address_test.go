package inprocess

import "testing"

func TestNeedsReplicas(t *testing.T) {
	for path, want := range map[string]bool{
		"/v2/json/bank/update/Deposit": false, "/v1/canisters/kv/query/get": false, "/v2/json/sessions": false,
		"/v1/sessions": false, "/v1/messages": false, "/v1/roots": false,
		"/v1/canisters/aaaaa-aa/update/install_code": true, "/v1/canisters/kv": true, "/v2/json": true,
		"/v1/status": true, "/v2/json/bank/update/Deposit/": true, "": true,
	} {
		if got := NeedsReplicas(path); got != want {
			t.Errorf("%q: got %t", path, got)
		}
	}
}

func TestParseCall(t *testing.T) {
	if c, ok := ParseCall("/v2/json/bank/watch/Balance"); !ok || c != (Call{"bank", "watch", "Balance"}) {
		t.Errorf("got %+v, %t", c, ok)
	}
	for _, path := range []string{"bank/query/Get", "/v2/json//query/Get", "/v2/json/bank/query/",
		"/v2/json/bank/other/Get", "/v1/canisters/bank/query/a/b"} {
		if IsCall(path) {
			t.Errorf("%s is a call", path)
		}
	}
}
