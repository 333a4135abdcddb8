package httpapi

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/contract"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// openAPIFrame has the parts of the description that do not depend on the programs.
//
//go:embed openapi.json
var openAPIFrame []byte

// object is an object of OpenAPI.
type object = map[string]any

// openAPI is the body of /v2/openapi.json.
type openAPI struct {
	Version    string            `json:"openapi"`
	Info       object            `json:"info"`
	Security   []object          `json:"security"`
	Paths      map[string]object `json:"paths"`
	Components struct {
		Schemas         map[string]contract.Schema `json:"schemas"`
		Parameters      object                     `json:"parameters"`
		Responses       object                     `json:"responses"`
		SecuritySchemes object                     `json:"securitySchemes"`
	} `json:"components"`
}

// describePrograms handles GET /v2/openapi.json. Like the list of programs, it reads the local state.
func (s *Server) describePrograms(w http.ResponseWriter, r *http.Request) {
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

	var document openAPI
	_ = json.Unmarshal(openAPIFrame, &document) // a test checks the file
	schemas := contract.NewSchemas(document.Components.Schemas)
	for _, name := range slices.Sorted(maps.Keys(sections)) {
		p, err := s.programs.lookup(rep.Machine(), name)
		if err != nil || !metadata.TakesJSON(p.did) {
			continue // it has just been replaced, or has no calls to describe
		}

		// Without a contract, no method has types.
		d := programDescriber{name: name, program: p, schemas: schemas,
			contract: cmp.Or(contract.Parse(sections[name].contract), new(contract.Contract))}
		d.addPaths(document.Paths, sections[name])
	}
	writeJSON(w, http.StatusOK, document)
}

// programDescriber describes the methods of one program.
type programDescriber struct {
	name     string
	program  *goProgram
	contract *contract.Contract
	schemas  *contract.Schemas
}

func (d programDescriber) addPaths(paths map[string]object, sections programSections) {
	failure := d.methodError()
	for _, method := range d.program.sorted() {
		kinds := []string{"update"}
		if isQuery(d.program.Methods[method]) {
			kinds = []string{"query", "watch"}
		}

		arguments, result := d.values(method)
		goName := sections.goName(method)
		for _, kind := range kinds {
			success := extend("Success", object{"result": result}, "result")
			if kind == "watch" {
				success = object{"anyOf": []object{success, reference("schemas", "Unchanged")}}
			}

			paths["/v2/json/"+url.PathEscape(d.name)+"/"+kind+"/"+url.PathEscape(goName)] = object{"post": object{
				"operationId": d.name + "." + kind + "." + goName,
				"summary":     goName + "(" + strings.Join(d.program.parameters(method), ", ") + ")",
				"tags":        []string{d.name},
				"parameters":  parametersOf(kind),
				"requestBody": object{"required": true, "content": inJSON(arguments)},
				"responses": object{
					"200":     response("The method has succeeded.", success),
					"422":     response("The method has returned an error. Its changes stay.", failure),
					"default": reference("responses", "Failure"),
				},
			}}
		}
	}
}

// values returns the schemas of a method's arguments and of its result. The contract lacks those of a property.
func (d programDescriber) values(method string) (arguments, result contract.Schema) {
	if sent := d.contract.Sent[method]; sent != nil {
		return d.schemas.Arguments(d.name, sent), d.schemas.Result(d.name, d.contract.Received[method])
	}
	untyped := slices.Repeat([]contract.Schema{{}}, len(d.program.Methods[method].Args))
	return contract.Tuple(untyped), contract.Schema{}
}

// methodError adds the schema of a response with the program's error, and returns a reference to it.
func (d programDescriber) methodError() contract.Schema {
	name := object{"type": "string"}
	if len(d.contract.Sentinels) > 0 {
		name["enum"] = d.contract.Sentinels
	}
	types := object{}
	for _, key := range slices.Sorted(maps.Keys(d.contract.ErrorTypes)) {
		types[key] = d.schemas.Result(d.name, d.contract.ErrorTypes[key])
	}

	return d.schemas.Add(d.name+".MethodError", extend("MethodError", object{
		"error_is": object{"type": "array", "items": name},
		"error_as": object{"type": "object", "properties": types},
	}))
}

// parametersOf returns the references to the headers and URL parameters of a kind of call.
func parametersOf(kind string) (references []object) {
	own := map[string][]string{
		"update": {"Session", "Sequence", "Identity"},
		"query":  {"Consistency"},
		"watch":  {"Seen", "Wait"},
	}
	for _, name := range append(own[kind], "Errors", "ErrorAs", "Timeout") {
		references = append(references, reference("parameters", name))
	}
	return references
}

// extend returns the schema of the frame's component base, with further properties.
func extend(base string, properties object, required ...string) contract.Schema {
	own := object{"type": "object", "properties": properties}
	if required != nil {
		own["required"] = required
	}
	return object{"allOf": []object{reference("schemas", base), own}}
}

func reference(group, name string) object {
	return object{"$ref": "#/components/" + group + "/" + name}
}

func response(description string, schema contract.Schema) object {
	return object{"description": description, "content": inJSON(schema)}
}

func inJSON(schema contract.Schema) object {
	return object{"application/json": object{"schema": schema}}
}
