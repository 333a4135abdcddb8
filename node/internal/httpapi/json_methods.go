package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/contract"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// programsReport is the body of /v2/json.
type programsReport struct {
	Programs []programReport `json:"programs"`
}

type programReport struct {
	Name    string         `json:"name"`
	Methods []methodReport `json:"methods"`
	// Error says why the program has no methods.
	Error string `json:"error,omitempty"`
}

type methodReport struct {
	Name       string   `json:"name"`
	Kind       string   `json:"kind"` // update or query, as in the method's path
	Parameters []string `json:"parameters"`
	// Curl is a line for a POSIX shell that calls the method with example arguments.
	Curl string `json:"curl"`
	// Form is set with ?view=dashboard. Only the dashboard's script may rely on it.
	Form *methodForm `json:"form,omitempty"`
}

// methodForm is what the dashboard needs to call a method, and to find its counts.
type methodForm struct {
	Export      string `json:"export"`
	Example     string `json:"example"`
	IsInvariant bool   `json:"is_invariant"`
}

// listPrograms handles GET /v2/json. It reads the local state, so that the dashboard needs no leader.
func (s *Server) listPrograms(w http.ResponseWriter, r *http.Request) {
	rep, err := s.backend.Serving()
	if err != nil {
		s.failCall(w, wire.Refused(err))
		return
	}
	sections, err := goSections(r.Context(), rep.Machine())
	if err != nil {
		s.failCall(w, wire.Refused(err))
		return
	}

	report := programsReport{Programs: []programReport{}}
	for _, name := range slices.Sorted(maps.Keys(sections)) {
		p, err := s.programs.lookup(rep.Machine(), name)
		if err != nil {
			continue // it has just been replaced or deleted
		}

		program := programReport{Name: name, Methods: []methodReport{}}
		bodies, err := s.examples(r.Context(), rep, name, p)
		if err != nil {
			program.Error = err.Error()
		}
		for i, method := range p.sorted()[:len(bodies)] {
			entry := methodReport{Name: sections[name].goName(method), Kind: "update",
				Parameters: p.parameters(method)}
			if isQuery(p.Methods[method]) {
				entry.Kind = "query"
			}
			path := r.URL.Path + "/" + url.PathEscape(name) + "/" + entry.Kind + "/" + url.PathEscape(entry.Name)
			entry.Curl = s.curlLine(r, path, bodies[i])
			if r.URL.Query().Get("view") == "dashboard" {
				entry.Form = &methodForm{Export: method, Example: bodies[i],
					IsInvariant: slices.Contains(p.invariants, method)}
			}
			program.Methods = append(program.Methods, entry)
		}
		report.Programs = append(report.Programs, program)
	}
	writeJSON(w, http.StatusOK, report)
}

// examples returns valid arguments for each method of the named program, in the order of p.sorted. It asks the module,
// since only the program's types know what they accept.
func (s *Server) examples(ctx context.Context, rep Replica, name string, p *goProgram) ([]string, error) {
	if !metadata.TakesJSON(p.did) {
		return nil, olderModule(name)
	}
	var names [][]string
	for _, method := range p.sorted() {
		names = append(names, p.parameters(method))
	}
	request, _ := json.Marshal(names) // strings always marshal

	// The query fails if the program is stopped, or an unmarshaler does not end. Its methods are still worth listing.
	q := fsm.Query{Canister: name, Method: metadata.ExamplesExport, Arg: request}
	a, _ := s.read(ctx, rep, q, wire.ConsistencyStale)
	reply, _ := codec.ParseJSONReply(a.Reply)
	var examples []json.RawMessage
	known := json.Unmarshal(reply.Text, &examples) == nil && len(examples) == len(names)

	bodies := make([]string, len(names))
	for i := range bodies {
		if known {
			bodies[i] = string(examples[i])
		} else {
			bodies[i] = "[" + strings.Join(slices.Repeat([]string{"null"}, len(names[i])), ",") + "]"
		}
	}
	return bodies, nil
}

// programSections has what the custom sections of a Go program's module say about its methods.
type programSections struct {
	// goNames maps exported names to those in the source. It is empty if the module does not have them.
	goNames map[string]string
	// contract is the unparsed contract.Section.
	contract []byte
}

func (s programSections) goName(method string) string { return cmp.Or(s.goNames[method], method) }

// goSections returns the sections of each Go program.
func goSections(ctx context.Context, m Machine) (map[string]programSections, error) {
	view, err := m.View(ctx, fsm.NewestRound)
	if err != nil {
		return nil, err
	}

	programs := map[string]programSections{}
	for _, c := range view.Canisters() {
		if c.Program == nil {
			continue
		}
		if did, _ := c.Program.Metadata("candid:service"); metadata.IsInterface(string(did)) {
			var names struct{ Methods map[string]string }
			_ = json.Unmarshal(c.Program.Sections[metadata.NamesSection], &names)
			programs[c.Name] = programSections{goNames: names.Methods, contract: c.Program.Sections[contract.Section]}
		}
	}
	return programs, view.Release()
}

// signatureToken matches what parameters needs of a signature: quoted names, and the marks that delimit types.
var signatureToken = regexp.MustCompile(`"[^"]*"|[{},)]`)

// parameters returns the names of a method's parameters, with _ for an unnamed one. Package candid discards them, so
// they are read from the method's line in the interface: "acquire" : ("lock" : text, "owner" : text) -> ….
func (p *goProgram) parameters(method string) []string {
	names := slices.Repeat([]string{"_"}, len(p.Methods[method].Args))
	_, rest, _ := strings.Cut(p.did, "\n  \""+method+"\" : (")
	signature, _, _ := strings.Cut(rest, "\n")

	i, depth := 0, 0
	for _, token := range signatureToken.FindAllString(signature, -1) {
		switch {
		case token == ")" || i >= len(names):
			return names
		case token == "{":
			depth++
		case token == "}":
			depth--
		case token == ",":
			i++
		case depth == 0:
			names[i] = strings.Trim(token, `"`)
		}
	}
	return names
}

// curlLine returns a command that posts body to path, at the address by which r has reached this node. It names the
// variables with a client's credentials, and never contains a token.
func (s *Server) curlLine(r *http.Request, path, body string) string {
	scheme, options := "http", ""
	if s.cfg.Keys != nil {
		scheme, options = "https", ` --cacert "$LOCKSTEP_CA"`
	}
	if s.cfg.TokensFile != "" {
		options += ` -H "Authorization: Bearer $LOCKSTEP_TOKEN"`
	}
	address := scheme + "://" + cmp.Or(r.Host, s.Addr()) + path
	return fmt.Sprintf("curl%s -d %s %s", options, shellQuote(body), shellQuote(address))
}

// shellQuote returns text as one word of a POSIX shell, in which nothing is expanded.
func shellQuote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
