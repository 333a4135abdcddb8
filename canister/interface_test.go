package canister

import (
	"fmt"
	"strings"
	"testing"
)

// TestInterfaces: a module's interface comes from its metadata or from a method that returns it. The constructor's
// types come from a separate section.
func TestInterfaces(t *testing.T) {
	const service = `type T = nat; service : { put : (T) -> () }`
	section := func(name, text string) string { return fmt.Sprintf("(@custom %q %q)", "icp:private "+name, text) }
	reply := "DIDL\\00\\01\\71" + fmt.Sprintf("\\%02x", len(service)) + service
	asking := `(import "ic0" "msg_reply_data_append" (func $append (param i32 i32))) (import "ic0" "msg_reply" (func $reply))
	  (memory 1) (data (i32.const 0) "` + reply + `")
	  (func (export "canister_init") unreachable)
	  (func (export "canister_query __get_candid_interface_tmp_hack") (call $append (i32.const 0) (i32.const ` + fmt.Sprint(8+len(service)) + `)) (call $reply))`
	for name, c := range map[string]struct {
		text string
		init int
		ok   bool
	}{
		"metadata":               {section("candid:service", service), 0, true},
		"constructor apart":      {section("candid:service", service) + section("candid:args", `(n : T, t :\ntext)`), 2, true},
		"constructor with types": {section("candid:service", service) + section("candid:args", "type R = record { T }; (R)"), 1, true},
		"asked":                  {asking, 0, true},
		"none":                   {"", 0, false},
		"unreadable":             {section("candid:service", "service"), 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			text := strings.ReplaceAll(c.text, `\\n`, " ")
			p, err := Config{Limits: DefaultLimits(), Rules: 2}.Prepare(wat(t, "(module "+text+")"))
			if err != nil {
				t.Fatal(err)
			}
			d := Interface(p)
			if (d != nil) != c.ok || d != nil && (len(d.Init) != c.init || d.Methods["put"] == nil) {
				t.Errorf("got %+v", d)
			}
		})
	}
}

// TestEmscriptenGrowth: Emscripten's import that notifies JavaScript of memory growth is a no-op.
func TestEmscriptenGrowth(t *testing.T) {
	s := plainSetup()
	s.rules = 2
	module := wat(t, `(module `+imports()+`(import "env" "emscripten_notify_memory_growth" (func $grown (param i32))) (memory 1)
	  (func (export "canister_update f") (call $grown (i32.const 0)) (call $msg_reply)))`)
	r := install(t, s, module)
	if out := r.update("f", ""); out.Status != Replied {
		t.Errorf("%+v", out)
	}
	if _, err := Prepare(module, DefaultLimits()); err == nil || !strings.Contains(err.Error(), "unknown imports: env.emscripten_notify_memory_growth (Emscripten's") {
		t.Errorf("under rules 1: %v", err)
	}
}
