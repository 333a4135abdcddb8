package gobuild

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/command/testdata/styles"
)

// styledProgram is the analysis of package styles, which the tests also call natively.
type styledProgram struct {
	*program
	section string
	service *candid.Description
	methods command.Methods
}

var (
	styledOnce sync.Once
	styled     styledProgram
)

func analyzeStyles(t *testing.T) *styledProgram {
	styledOnce.Do(func() {
		s, err := load(t.Context(), "../module/command/testdata/styles")
		if err != nil {
			t.Fatal(err)
		}
		p, did, err := s.analyze()
		if err != nil {
			t.Fatal(err)
		}
		d, err := candid.Parse(did)
		if err != nil {
			t.Fatal(err)
		}
		section := p.commands.Encode()
		styled = styledProgram{p, section, d, command.Load([]byte(section), d)}
	})
	if styled.program == nil {
		t.FailNow()
	}
	return &styled
}

// callNatively passes a message to a method of a new state.
func (p *styledProgram) callNatively(t *testing.T, name string, message []byte) (string, error) {
	i := slices.IndexFunc(p.program.methods, func(m method) bool { return m.name == name })
	fn := reflect.ValueOf(styles.New()).MethodByName(p.program.methods[i].fn.Name())

	var known codec.Types
	var params []*codec.Type
	for param := range fn.Type().Ins() {
		params = append(params, known.Of(param))
	}
	args, err := codec.Decode(message, params)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}

	out := fn.Call(args)
	err, _ = out[1].Interface().(error)
	return out[0].String(), err
}

func randomCommand(t *testing.T, f *command.Form, r *rand.Rand) []byte {
	typed, err := candid.Encode(candid.Example(f.Types(), r), f.Types())
	if err != nil {
		t.Fatal(err)
	}
	message := f.Encode(typed)
	if message == nil {
		t.Fatalf("form %q refuses an argument of its types", f.Name)
	}
	return message
}

// Each form is shown by the longest of some random commands, with the reply of the real method.
func TestCommandsAreFound(t *testing.T) {
	p := analyzeStyles(t)
	var got strings.Builder
	for _, m := range p.program.methods {
		found := p.methods[m.name]
		if found == nil {
			fmt.Fprintf(&got, "%s takes no commands\n", m.fn.Name())
			continue
		}

		fmt.Fprintln(&got, strings.TrimSpace(m.fn.Name()+" "+found.Unknown))
		for _, f := range found.Forms {
			var longest []byte
			for seed := range uint64(8) {
				message := randomCommand(t, f, rand.New(rand.NewPCG(seed, 0)))
				if len(found.Text(message)) > len(found.Text(longest)) && !f.Other {
					longest = message
				}
			}
			if f.Other {
				fmt.Fprintf(&got, "\t%s\n", f.Name)
				continue
			}

			styles.Decoded = nil
			reply, err := p.callNatively(t, m.name, longest)
			fmt.Fprintf(&got, "\t%s: %s\n\t\t%q, %v\n", f.Name, found.Text(longest), reply, err)
			if styles.Decoded != nil {
				fmt.Fprintf(&got, "\t\t%s\n", decodedJSON(t, styles.Decoded))
			}
		}
	}

	const golden = "../module/command/testdata/styles/forms.txt"
	if os.Getenv("UPDATE_FORMS") != "" {
		if err := os.WriteFile(golden, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(golden); err != nil || got.String() != string(want) {
		t.Errorf("the forms differ from %s, which UPDATE_FORMS=1 rewrites (%v):\n%s", golden, err, &got)
	}
}

func decodedJSON(t *testing.T, v any) []byte {
	text, err := json.Marshal(v)
	if message, ok := v.(proto.Message); ok {
		text, err = protojson.Marshal(message)
	}
	var compact bytes.Buffer
	if err != nil || json.Compact(&compact, text) != nil {
		t.Fatalf("%v: %v", v, err)
	}
	return compact.Bytes()
}

func TestProgramsAcceptGeneratedCommands(t *testing.T) {
	p := analyzeStyles(t)
	for name, m := range p.methods {
		for _, f := range m.Forms {
			r := rand.New(rand.NewPCG(1, 0))
			for range 40 {
				message := randomCommand(t, f, r)
				if _, err := p.callNatively(t, name, message); err != nil && !f.Other {
					t.Fatalf("%s%s: %v", name, m.Text(message), err)
				}

				// Replays and shrinking begin with the bytes.
				decoded, typed := m.Decode(message)
				if decoded == nil || !bytes.Equal(decoded.Encode(typed), message) || decoded != f && !f.Other {
					t.Fatalf("%s, form %q: %q is decoded as %v", name, f.Name, message, decoded)
				}
			}
		}
	}
}

// A command that is decoded must keep its bytes, or a replay would send another one.
func TestDamagedCommandsKeepTheirBytes(t *testing.T) {
	p := analyzeStyles(t)
	for name, m := range p.methods {
		for _, f := range m.Forms {
			r := rand.New(rand.NewPCG(2, 0))
			messages := f.Damaged()
			for range 50 {
				message := randomCommand(t, f, r)
				message[r.IntN(len(message))] = byte(r.Uint32())
				messages = append(messages, message)
			}

			for _, message := range messages {
				decoded, typed := m.Decode(message)
				if decoded != nil && (!bytes.Equal(decoded.Encode(typed), message) || m.Text(message) == "") {
					t.Fatalf("%s: %q is decoded as %s", name, message, m.Text(message))
				}
			}
		}
	}
}

// A module may come from anywhere. Each change of a word in its section must be refused, or else be harmless.
func TestChangedSectionsDoNotPanic(t *testing.T) {
	p := analyzeStyles(t)
	words := []string{`"bool"`, `"int"`, `"uint"`, `"float"`, `"string"`, `"bytes"`, `"time"`, `"pointer"`, `"list"`,
		`"map"`, `"struct"`, `"choice"`, `"either"`, `"encoded"`, `"raw-json"`, `"declared"`, `"json"`, `"gob"`,
		`"protobuf"`, `"verbatim"`, `"varint"`, `"elem"`, `"fields"`, `"shape"`, `"bits"`, `"len"`, `"number"`,
		`"msgpack"`, `"raw-msgpack"`, `"prefix"`, `"flags"`}
	r := rand.New(rand.NewPCG(3, 0))
	for _, m := range p.program.methods {
		section := command.Methods{m.name: p.commands[m.name]}.Encode()
		for range 40 {
			old, from := words[r.IntN(len(words))], r.IntN(len(section))
			changed := section[:from] + strings.Replace(section[from:], old, words[r.IntN(len(words))], 1)
			loaded := command.Load([]byte(changed), p.service)[m.name]
			for i := 0; changed != section && loaded != nil && i < len(loaded.Forms); i++ {
				loaded.Text(randomCommand(t, loaded.Forms[i], r))
				loaded.Forms[i].Damaged()
			}
		}
	}
}

func TestCommandsDoNotDependOnTheRun(t *testing.T) {
	s, err := load(t.Context(), "../module/command/testdata/styles")
	if err != nil {
		t.Fatal(err)
	}
	for range 5 {
		p := s.findProgram()
		newDescriber(s).describe(p)
		newCommandFinder(s).findCommands(p)
		if p.commands.Encode() != analyzeStyles(t).section {
			t.Fatal("two analyses of the same source differ")
		}
	}
}

func TestInvalidCommandDirectives(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"go.mod": "module example.com/p\n\ngo 1.24\n", "p.go": `package p

type S struct{ N int }

func New() *S { return nil }

//lockstep:command yaml S
//lockstep:command json Missing
//lockstep:command protobuf S
//lockstep:command gob S 256
func (*S) Apply([]byte) {}

//lockstep:command json S // a remark
func (*S) Add(int) {}

//lockstep:command json S
type T int

//lockstep:command json G
//lockstep:command json error
//lockstep:command gob Hidden
func (*S) Other([]byte) {}

type G[T any] struct{ V T }

type Hidden struct{ F func() }
`} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	_, err := Build(t.Context(), dir, Options{})
	for _, want := range []string{"p.go:7: want //lockstep:command FORMAT TYPE", "p.go:8: //lockstep:command: Missing is no type",
		"p.go:9: //lockstep:command: S is no protobuf message", "p.go:10: //lockstep:command: 256 is no constant from 0 to 255",
		"G needs its type arguments", "json cannot carry the type error", "gob cannot carry the type Hidden",
		"p.go:14: Add has //lockstep:command, but no parameter", "p.go:16: //lockstep:command must stand directly above"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q in: %v", want, err)
		}
	}
}
