package image

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// This file derives images from images, so that a caller can leave out or replace values before it compares. It also
// makes images of JSON texts, so that stored JSON is compared member by member.

// Rewrite returns m with each value replaced by the result of change, from the root down. If the value is in a struct's
// field, change gets that field's name, such as "fsm.cache", and otherwise "". If change returns nil for a part, the
// part is left out.
func Rewrite(m *Image, change func(field string, value *Image) *Image) *Image {
	done := map[*Image]*Image{}

	var rewrite func(field string, m *Image) *Image
	rewrite = func(field string, m *Image) *Image {
		if m = change(field, m); m == nil || len(m.Parts) == 0 {
			return m
		}
		if known := done[m]; known != nil {
			return known
		}

		var parts []Part
		for _, p := range m.Parts {
			name := ""
			if m.Form == Record {
				name = m.owner + p.Name
			} else if strings.HasPrefix(field, JSONOwner) { // an inner object may be a struct too
				name = JSONOwner + "." + strings.Trim(p.Name, `["]`)
			}
			value := rewrite(name, p.Image)
			if value == nil {
				continue
			}

			// An object whose members were all removed is left out too, as OfJSON leaves out an object without members.
			isEmptied := value.Form == Table && len(value.Parts) == 0 && len(p.Parts) > 0
			if !isEmptied || m.Form == List {
				parts = append(parts, Part{p.Name, value})
			}
		}
		done[m] = m.withParts(parts)
		return done[m]
	}
	return rewrite("", m)
}

// withParts returns a copy of m with the given parts, or m itself if it already has them.
func (m *Image) withParts(parts []Part) *Image {
	if slices.Equal(parts, m.Parts) {
		return m
	}
	if m.is(unordered) {
		slices.SortFunc(parts, compareElements)
	}

	out := *m
	out.Parts = parts
	out.Sum = join(m.Form, parts).Sum
	if m.typ != "" {
		out.Sum = Mix(out.Sum, hashOf(m.typ))
	}
	return &out
}

// JSONOwner begins the Field of a member of a JSON object, in place of a struct's name.
const JSONOwner = "(JSON)"

// OfJSON returns the image of a JSON object or array, or nil if text is neither. It leaves out the members that are
// zero, since a struct decodes alike without them. Only the outermost objects are taken for structs: inner objects may
// be maps, whose keys must not get into a Kind.
func OfJSON(text string) *Image {
	if text == "" || text[0] != '{' && text[0] != '[' || !json.Valid([]byte(text)) {
		return nil
	}

	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	var value any
	_ = d.Decode(&value) // it is valid
	return jsonImage(value, Record)
}

// jsonImage returns the image of a decoded value. An object gets the given form.
func jsonImage(value any, object Form) *Image {
	var parts []Part
	switch value := value.(type) {
	case string:
		return NewLeaf(Quoted, value, value == "" || value == "0001-01-01T00:00:00Z")
	case json.Number:
		return numberImage(value.String())
	case bool:
		return newScalar(strconv.FormatBool(value), !value)
	case []any:
		for _, element := range value {
			parts = append(parts, Part{Image: jsonImage(element, object)})
		}
		return join(List, parts)
	case map[string]any:
		// The members of a set are all zero, but their presence is data.
		keepsAll := object == Table && isSet(value)
		for name, member := range value {
			p := Part{keyName(name), jsonImage(member, Table)}
			if object == Record {
				p.Name = "." + name
			}
			if keepsAll || !p.Zero {
				parts = append(parts, p)
			}
		}
		slices.SortFunc(parts, func(a, b Part) int { return strings.Compare(a.Name, b.Name) })

		out := join(object, parts)
		if object == Record {
			out.owner = JSONOwner
			out.traits |= ownType
		}
		return out
	}

	return nilImage
}

// isSet reports whether an object may be a map with values of the type struct{}.
func isSet(object map[string]any) bool {
	for _, member := range object {
		if inner, isObject := member.(map[string]any); !isObject || len(inner) > 0 {
			return false
		}
	}
	return true
}
