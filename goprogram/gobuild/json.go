package gobuild

import (
	"encoding/json"
	"fmt"
	"go/types"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// addJSON adds the files that let the module take calls in JSON, as well as in Candid. The support for JSON values and
// for protobuf messages is linked only if the program's signatures need it.
func (g *generator) addJSON(p *program) {
	guest := g.Root.ImportPath + "/" + mainDir + "/guest"
	dir := filepath.Join(g.Root.Dir, mainDir)
	used := jsonTypesOf(g.Code, p)
	g.files[filepath.Join(dir, "jsoncalls.go")] = fmt.Appendf(nil, jsonCallsTemplate, LanguageVersion, guest,
		guest+"/jsoncall", guest+"/storedarg", used.texts, metadata.ExamplesExport, metadata.InspectExport)
	if p.hasJSONValues {
		g.files[filepath.Join(dir, "jsonvalues.go")] = fmt.Appendf(nil, jsonValuesTemplate, LanguageVersion,
			guest+"/jsoncall")
	}

	switch {
	case !used.hasMessages:
	case hasProtojson(g.Code):
		g.files[filepath.Join(dir, "protocalls.go")] = fmt.Appendf(nil, protoCallsTemplate, LanguageVersion,
			guest+"/protocall")
	default:
		g.files[filepath.Join(dir, "protocalls.go")] = fmt.Appendf(nil, noProtojsonTemplate, LanguageVersion,
			guest+"/jsoncall")
	}
}

// addRandomAlignment gives a module without JSON the same random numbers and map orders as the module with JSON, whose
// failures on replicas it replays. Package encoding/json calls time.ParseDuration. The linker then keeps that
// function's map of units, and creating a map consumes a random number. So this module calls the function too.
func (g *generator) addRandomAlignment() {
	g.files[filepath.Join(g.Root.Dir, mainDir, "jsondraws.go")] = []byte(LanguageVersion + randomAlignmentFile)
}

const randomAlignmentFile = `package main

import "time"

func init() { time.ParseDuration("0") }
`

const jsonCallsTemplate = `%spackage main

import (
	%q
	%q
	%q
)

var jsonCodec = jsoncall.Codec{Texts: %#v}

func init() {
	guest.JSON = &jsonCodec
	guest.AdaptStored = storedarg.Adapt
}

//go:wasmexport canister_query_%s
func examples() { guest.Examples() }

//go:wasmexport canister_query_%s
func inspect() { guest.Inspect() }
`

const jsonValuesTemplate = `%spackage main

import %q

func init() { jsoncall.LinkJSONValues() }
`

const protoCallsTemplate = `%spackage main

import %q

func init() { jsonCodec.Messages = protocall.Messages{} }
`

const noProtojsonTemplate = `%spackage main

import %q

func init() { jsonCodec.Messages = jsoncall.NoProtojson{} }
`

// hasProtojson reports whether the build can import protojson. A vendor directory has it only if the user's code does.
func hasProtojson(code *gosource.Code) bool {
	i := slices.IndexFunc(code.All, func(l *gosource.Listed) bool {
		return l.ImportPath == "google.golang.org/protobuf/proto"
	})
	if i < 0 || !code.CanImport(code.All[i].ImportPath) {
		return false
	}
	_, err := os.Stat(filepath.Join(code.All[i].Dir, "../encoding/protojson"))
	return err == nil
}

// jsonTypes describes the types in the signatures of a program's New and methods.
type jsonTypes struct {
	*gosource.Code
	// seen has the defined types that have been visited.
	seen map[*types.Named]bool
	// hasMessages is set if a signature may hold a protobuf message, which needs protojson.
	hasMessages bool
	// texts has the texts that the types' unmarshalers are likely to accept.
	texts []string
}

func jsonTypesOf(code *gosource.Code, p *program) *jsonTypes {
	j := &jsonTypes{Code: code, seen: map[*types.Named]bool{}}
	for _, v := range p.constructorParams() {
		j.visit(v.Type())
	}
	for _, m := range p.methods {
		results, _ := gotypes.Results(m.fn)
		for _, t := range results {
			j.visit(t)
		}
		for _, v := range gotypes.Params(m.fn) {
			j.visit(v.Type())
		}

		// An interface may hold any message.
		if returnsAny(m.fn) && hasProtojson(code) {
			j.hasMessages = true
		}
	}

	if j.texts != nil {
		for _, format := range formats {
			j.texts = ordered.Add(j.texts, format.examples[0])
		}
	}
	return j
}

// visit notes the unmarshalers and protobuf messages in t, and in the parts of t that JSON has.
func (j *jsonTypes) visit(t types.Type) {
	if named, ok := types.Unalias(t).(*types.Named); ok {
		if j.seen[named] || gotypes.IsNamed(named, "time", "Time") {
			return
		}
		j.seen[named] = true
		for _, name := range []string{"UnmarshalJSON", "UnmarshalText"} {
			if method := gotypes.Method(t, name); method != nil {
				j.texts = ordered.Add(j.texts, parserExamples(j.Code, method)...)
			}
		}
	}

	switch u := t.Underlying().(type) {
	case interface{ Elem() types.Type }:
		j.visit(u.Elem())
	case *types.Struct:
		if gotypes.IsMessage(t) {
			j.hasMessages = true
			return
		}
		for f := range u.Fields() {
			if f.Exported() || f.Embedded() {
				j.visit(f.Type())
			}
		}
	}
}

// tagsComment returns the comment that ends the Candid definition of the struct t, or "". It maps names in json tags to
// Candid fields, in the form that candid.Type.GoField reads. It omits a name that several fields have, and one that
// differs from its field's name only by case and underscores.
func tagsComment(t types.Type) string {
	s, isStruct := t.Underlying().(*types.Struct)
	if !isStruct {
		return ""
	}

	fields, uses := map[string]string{}, map[string]int{}
	for i := range s.NumFields() {
		f, tag := s.Field(i), reflect.StructTag(s.Tag(i))
		name, _, _ := strings.Cut(tag.Get("json"), ",")
		if name == "" || !codec.Sent(f.Exported() || f.Embedded(), tag) {
			continue
		}

		uses[name]++
		isImplied := strings.EqualFold(strings.ReplaceAll(name, "_", ""), strings.ReplaceAll(f.Name(), "_", ""))
		if isImplied || uses[name] > 1 {
			delete(fields, name)
		} else {
			fields[name] = codec.SnakeCase(f.Name())
		}
	}
	if len(fields) == 0 {
		return ""
	}

	text, _ := json.Marshal(fields) // strings always marshal
	return " //lockstep:tags " + string(text)
}
