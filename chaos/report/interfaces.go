package report

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// interfacesFolder holds a file NAME.did for each canister with a known interface.
const interfacesFolder = "interfaces"

// maxInterfaceBytes limits the size of an interface file that is read.
const maxInterfaceBytes = 4 << 20

// SaveInterfaces writes the modules' Candid interfaces into a report directory. Pages that are written afterwards show
// arguments and replies with the names of their fields.
func SaveInterfaces(dir string, modules []workload.Module) error {
	for _, m := range modules {
		if m.Interface == nil {
			continue
		}
		if err := os.MkdirAll(filepath.Join(dir, interfacesFolder), 0o755); err != nil {
			return err
		}
		err := write(dir, filepath.Join(interfacesFolder, m.Name+".did"), func(w io.Writer) error {
			_, err := io.WriteString(w, interfaceText(m.Interface))
			return err
		})
		if err == nil {
			err = saveCommands(dir, &m)
		}
		if err != nil {
			return err
		}
	}

	terms := goterms.Of(modules...)
	if len(terms) == 0 {
		return nil
	}
	return write(dir, goterms.File, func(w io.Writer) error { return json.NewEncoder(w).Encode(terms) })
}

// commandsSuffix ends the name of the file that describes the commands which a Go package takes in bytes.
const commandsSuffix = ".commands.json"

func saveCommands(dir string, m *workload.Module) error {
	commands := command.Of(m.Wasm, m.Interface)
	if len(commands) == 0 {
		return nil
	}
	return write(dir, filepath.Join(interfacesFolder, m.Name+commandsSuffix), func(w io.Writer) error {
		_, err := io.WriteString(w, commands.Encode())
		return err
	})
}

// interfaces describes the canisters of a run.
type interfaces struct {
	// byName has each known interface. That of a Go package has the names in its source.
	byName map[string]*candid.Description
	terms  goterms.Terms
	// commands is indexed by canister.
	commands map[string]command.Methods
}

// readInterfaces returns the interfaces in a report directory. It skips invalid files: calls can be shown without them.
func readInterfaces(dir string) interfaces {
	all := interfaces{byName: map[string]*candid.Description{}, terms: goterms.Saved(dir),
		commands: map[string]command.Methods{}}
	entries, _ := os.ReadDir(filepath.Join(dir, interfacesFolder))
	for _, entry := range entries {
		text, readErr := readSmall(filepath.Join(dir, interfacesFolder, entry.Name()), maxInterfaceBytes)
		if d, err := candid.Parse(string(text)); readErr == nil && err == nil {
			name := strings.TrimSuffix(entry.Name(), ".did")
			section, _ := readSmall(filepath.Join(dir, interfacesFolder, name+commandsSuffix), maxInterfaceBytes)
			all.commands[name] = command.Load(section, d)
			all.terms[name].Rename(d)
			all.byName[name] = d
		}
	}
	return all
}

// split splits the title of a call, which is CANISTER.METHOD or CANISTER:CHANGE. Both names may contain dots, so the
// method begins at the last dot unless an interface says otherwise. A Go method gets its name in the source.
func (all interfaces) split(title string) (canister, name string, isMethod bool) {
	for i, r := range title {
		if d := all.byName[title[:i]]; r == '.' && d != nil {
			if method := all.terms[title[:i]].Method(title[i+1:]); d.Methods[method] != nil {
				return title[:i], method, true
			}
		}
	}
	i := strings.LastIndexAny(title, ".:")
	if i < 0 {
		return "", title, true
	}
	return title[:i], title[i+1:], title[i] == '.'
}

// callText formats a call of a method, which has the name that split returns.
func (all interfaces) callText(canister, method string, arg []byte) string {
	for exported, m := range all.commands[canister] {
		if all.terms[canister].Method(exported) == method && m.Text(arg) != "" {
			return calltext.Plain(method) + m.Text(arg)
		}
	}

	// A user's command may call a Go program with a JSON array of the arguments.
	var compact bytes.Buffer
	if all.terms.IsGo(canister) && json.Compact(&compact, arg) == nil && compact.Bytes()[0] == '[' {
		list := compact.String()
		return calltext.Plain(method + "(" + list[1:len(list)-1] + ")")
	}
	return all.style(canister).Call(method, arg, all.byName[canister])
}

func (all interfaces) style(canister string) calltext.Style {
	return calltext.Style{Go: all.terms.IsGo(canister)}
}

// interfaceText returns a .did file for d's methods. A Description does not offer the names of its types, so they are
// numbered.
func interfaceText(d *candid.Description) string {
	p := typePrinter{names: map[*candid.Type]string{}}
	var b strings.Builder
	b.WriteString("service : {\n")
	for _, name := range slices.Sorted(maps.Keys(d.Methods)) {
		fmt.Fprintf(&b, "  %s : %s;\n", quoteName(name), p.signature(d.Methods[name]))
	}
	return p.definitions.String() + b.String() + "}\n"
}

// typePrinter prints Candid types. Each compound type gets a definition, since it may be recursive.
type typePrinter struct {
	names       map[*candid.Type]string
	definitions strings.Builder
}

func (p *typePrinter) signature(m *candid.Method) string {
	return strings.Join(append([]string{p.tuple(m.Args), "->", p.tuple(m.Results)}, m.Modes...), " ")
}

func (p *typePrinter) tuple(types []*candid.Type) string {
	var names []string
	for _, t := range types {
		names = append(names, p.name(t))
	}
	return "(" + strings.Join(names, ", ") + ")"
}

func (p *typePrinter) name(t *candid.Type) string {
	t = t.Resolved()
	if t.Kind > candid.Opt || t.Kind == candid.Principal {
		return t.Kind.String()
	}
	if p.names[t] == "" {
		p.names[t] = "t" + strconv.Itoa(len(p.names)+1)
		body := p.body(t)
		fmt.Fprintf(&p.definitions, "type %s = %s %s;\n", p.names[t], t.Kind, body)
	}
	return p.names[t]
}

// body returns the part of a compound type that follows its keyword.
func (p *typePrinter) body(t *candid.Type) string {
	switch t.Kind {
	case candid.Opt, candid.Vec:
		return p.name(t.Elem)
	case candid.Func:
		return p.signature(t.Func)
	}
	text := "{"
	for _, f := range t.Fields {
		label := quoteName(f.Name)
		if f.Name == "" && t.Kind != candid.Service {
			label = fmt.Sprint(f.ID)
		}
		if method := f.Type.Resolved().Func; t.Kind == candid.Service && method != nil {
			text += fmt.Sprintf(" %s : %s;", label, p.signature(method))
		} else {
			text += fmt.Sprintf(" %s : %s;", label, p.name(f.Type))
		}
	}
	return text + " }"
}

// quoteName returns a name as a Candid string.
func quoteName(name string) string {
	quoted := []byte{'"'}
	for _, b := range []byte(name) {
		if b < ' ' || b == 0x7f || b == '"' || b == '\\' {
			quoted = fmt.Appendf(quoted, `\%02x`, b)
		} else {
			quoted = append(quoted, b)
		}
	}
	return string(quoted) + `"`
}
