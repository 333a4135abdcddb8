package generate

import (
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

func TestParsedTextsAreMostlyValid(t *testing.T) {
	d, err := candid.Parse(`type ID = text; //lockstep:examples ["0000-0001"]
		service : (text, record { a : text; id : ID }) -> {}`)
	if err != nil {
		t.Fatal(err)
	}
	const issued = "9f3c-77ab"
	reply, err := candid.Encode(`("other", "`+issued+`")`, nil)
	if err != nil {
		t.Fatal(err)
	}
	v := newTestGenerator(reply)
	m := &value.Signature{Described: true, Types: d.Init, Header: candid.Header(d.Init)}
	var all strings.Builder
	for range 1000 {
		arg := v.Argument(m)
		for range 8 {
			arg = v.Mutated(m, arg)
		}
		text, err := candid.Decode(arg, d.Names())
		if err != nil {
			t.Fatal(err)
		}
		all.WriteString(text)
	}
	valid := len(regexp.MustCompile(`id = "\w{4}-\w{4}"`).FindAllString(all.String(), -1))
	if reused := strings.Count(all.String(), `id = "`+issued); valid < 850 || valid == 1000 || reused < 100 {
		t.Errorf("of 1000 IDs, %d are valid and %d come from a reply; want most, and some", valid, reused)
	}
}
