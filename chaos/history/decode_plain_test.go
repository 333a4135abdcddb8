package history

import "testing"

const plainLine = `{"at":4,"kind":"returned","outcome":"ok","node":1,"client":2,"op":1,"index":5,"round":1,"ran":1,` +
	`"digest":"00000000000000ab","text":"replied, {so}"}`

func TestPlainLinesTakeTheFastPath(t *testing.T) {
	if !decodePlain([]byte(plainLine), new(Event)) {
		t.Error("the line was left to encoding/json")
	}
}

func FuzzPlainDecoderAgreesWithJSON(f *testing.F) {
	for _, line := range []string{plainLine, `{"at":1,"kind":"note","text":"a\"b\\n"}`, `{"at":1,"kind":"voted","node":257}`,
		`{"at":01,"kind":"healed"}`, `{"at":1,"kind":"healed"}x`, "{\"at\":1,\"kind\":\"note\",\"text\":\"\xff\"}", `{"`, `{`} {
		f.Add([]byte(line))
	}
	f.Fuzz(func(t *testing.T, line []byte) {
		var got, want Event
		if decodePlain(line, &got) {
			if err := decodeJSON(line, &want); err != nil || got != want {
				t.Errorf("got %+v, want %+v, error %v", got, want, err)
			}
		}
	})
}
