package infer

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// maxForms limits the forms of a method.
const maxForms = 256

// forms turns the kinds of command that split has found into the result of the inference. A form describes the method's
// arguments for one kind, so that a search can generate them.
func (a *analysis) forms(cases []*kindCase) (forms []*command.Form) {
	for _, c := range cases {
		b := &shapeBuilder{analysis: a, kindCase: c, budget: new(maxShapes)}
		params := &command.Shape{Kind: command.Struct}
		for i, p := range a.params {
			params.Fields = append(params.Fields, command.Field{Name: a.names[i], Shape: b.argumentShape(p)})
		}

		form := &command.Form{Name: strings.Join(c.names, " "), Other: c.other, Params: params,
			KeepsGuess: c.facts.keepsGuess(),
			IsKnown:    len(c.facts.decoded) > 0 && !c.facts.incomplete && c.whyUnknown(true) == ""}

		// If no constant selects the kind, a oneof or an interface may.
		if len(c.names) == 0 && !c.other {
			forms = append(forms, splitChoice(form)...)
		} else {
			forms = append(forms, form)
		}
	}

	// If every form is one for unknown kinds, the walk has lost track of the real ones. The first then counts as real.
	if !slices.ContainsFunc(forms, func(f *command.Form) bool { return !f.Other }) {
		forms[0].Other = false
	}
	forms = forms[:min(len(forms), maxForms)]
	nameUniquely(forms)
	return forms
}

// splitChoice returns a form for each case of the oneof or interface that a command consists of, or else form itself.
func splitChoice(form *command.Form) (forms []*command.Form) {
	choice := firstChoice(form.Params)
	if choice == nil || len(choice.Fields) < 2 {
		return []*command.Form{form}
	}

	for _, c := range choice.Fields {
		one := &command.Shape{Kind: command.Choice, Fields: []command.Field{c}}
		forms = append(forms, &command.Form{Name: c.Name, IsKnown: form.IsKnown, KeepsGuess: form.KeepsGuess,
			Params: replaced(form.Params, choice, one)})
	}
	return forms
}

// firstChoice returns the first Choice that every value of s has exactly once, or nil.
func firstChoice(s *command.Shape) *command.Shape {
	switch {
	case s.Kind == command.Choice:
		return s
	case s.Required:
		return firstChoice(s.Elem)
	case s.Kind == command.Struct || s.Kind == command.Encoded:
		for _, f := range s.Fields {
			if choice := firstChoice(f.Shape); choice != nil {
				return choice
			}
		}
	}
	return nil
}

// replaced returns a copy of s that has replacement in the place of old.
func replaced(s, old, replacement *command.Shape) *command.Shape {
	if s == old {
		return replacement
	}
	if s == nil {
		return nil
	}

	changed := *s
	changed.Elem = replaced(s.Elem, old, replacement)
	changed.Fields = slices.Clone(s.Fields)
	for i := range changed.Fields {
		changed.Fields[i].Shape = replaced(s.Fields[i].Shape, old, replacement)
	}
	return &changed
}

// nameUniquely adds "other" to the names of the forms for unknown kinds, and a number to a name that is taken.
func nameUniquely(forms []*command.Form) {
	taken := map[string]bool{}
	for i, f := range forms {
		if f.Other {
			f.Name = strings.TrimSpace(f.Name + " other")
		}
		for taken[f.Name] {
			f.Name = cmp.Or(f.Name, "command") + " " + strconv.Itoa(i+1)
		}
		taken[f.Name] = true
	}
}
