package infer

import (
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

func TestUnionOrOperation(t *testing.T) {
	const (
		union = `switch { case c.A != nil: store.Use(c.A.N); case c.B != nil: store.Use(c.B.N)
			case c.C != nil: store.Use(c.C.N) }`
		head = `type Part struct{ N int; Op string }
			func use(op string) { switch op { case "x": case "y": } }
			func (f *FSM) Apply(data []byte) {
				var c struct{ Op string; A, B, C *Part }
				json.Unmarshal(data, &c);`
	)
	for _, c := range []struct{ name, body, want string }{
		{"option in the members", `if c.A != nil { use(c.A.Op) } else if c.B != nil { use(c.B.Op) }`, "A B other"},
		{"option beside the members", "use(c.Op);" + union, "A B C other"},
		{"union within a kind", `switch c.Op { case "x": case "y":` + union + "}", "x y other"},
		{"optional parts", `if c.A != nil { store.Use(c.A.N) }; if c.B != nil { use(c.B.Op) }`, "x y other"},
		{"required parts", `if c.A == nil || c.B == nil { return }; store.Use(c.A.N); use(c.B.Op)`, "x y other"},
	} {
		p := newTestProgram(t, head+c.body+"}")
		forms := p.Method(p.apply, p.params).Forms
		if got := join(forms, " ", func(f *command.Form) string { return f.Name }); got != c.want {
			t.Errorf("%s: the forms are %s, want %s", c.name, got, c.want)
		}
	}
}
