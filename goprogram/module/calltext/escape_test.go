package calltext

import "testing"

func TestJSONKeepsOnlyNecessaryEscapes(t *testing.T) {
	const sent = `"Jos\u00e9 \u003cb \ud83d\ude00 \\u00e9 \u0022 \" \n \u001b \u202e \ud83d"`
	const want = `"José <b 😀 \\u00e9 \u0022 \" \n \u001b \u202e \ud83d"`
	if got := jsonText([]byte(sent)); got != want {
		t.Errorf("got %s", got)
	}
}
