package infer

import (
	"go/types"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

const directedTypes = `
	type Put struct{ Key string "json:\"k\"" }
	type Empty struct{}
	type Private struct{ key string }
	type Callback func()
`

func (p testProgram) directive(format command.Format, name string) Directive {
	return Directive{Format: format, Type: p.typeNamed(name), Package: p.pkg}
}

func TestDirectivesDescribeTheLastBytes(t *testing.T) {
	for params, want := range map[string]string{
		"a, b []byte, c string": `Put: declared, json(Put{Key:k string}), declared`,
		"a, b string, c int":    `Put: declared, json(Put{Key:k string}), declared`,
		"a int":                 `no commands`,
	} {
		p := newTestProgram(t, directedTypes+"func (f *FSM) Apply("+params+") {}")
		expectDescription(t, p.MethodFromDirectives(p.apply, p.params, []Directive{p.directive(command.JSON, "Put")}),
			want)
	}
}

func TestEachDirectiveIsAForm(t *testing.T) {
	p := newTestProgram(t, `import _ "github.com/vmihailenco/msgpack/v5"`+directedTypes+`func (f *FSM) Apply([]byte) {}`)
	withKind := p.directive(command.Gob, "Put")
	withKind.Kind, withKind.KindName = new(byte(9)), "kindPut"

	// The imported library for MessagePack ignores JSON tags.
	m := p.MethodFromDirectives(p.apply, p.params,
		[]Directive{withKind, p.directive(command.JSON, "Put"), p.directive(command.MessagePack, "Put")})
	expectDescription(t, m, `
		kindPut: 09+gob(Put{Key string})
		Put: json(Put{Key:k string})
		Put 3: msgpack(Put{Key#1 string})`)
	expectLoadable(t, p, m)
}

func TestCarries(t *testing.T) {
	p := newTestProgram(t, directedTypes+"func (f *FSM) Apply([]byte) {}")
	for name, want := range map[string]bool{"Put": true, "Empty": true, "Private": false, "Callback": false} {
		if got := p.CanEncode(p.directive(command.JSON, name)); got != want {
			t.Errorf("JSON carries %s: got %t", name, got)
		}
	}

	// A generated message without fields still has private ones.
	if !p.CanEncode(p.directive(command.Protobuf, "Private")) {
		t.Error("protobuf does not carry an empty message")
	}
	if p.CanEncode(Directive{Format: command.Gob, Type: types.Typ[types.Complex128], Package: p.pkg}) {
		t.Error("a form has a complex number")
	}
}
