package candid

import (
	"encoding/json"
	"regexp"
	"strings"
)

// goTextDefinition matches the line with which the interface of a Go package defines a type that has UnmarshalText. The
// comment lists examples as JSON. In messages, the type is an ordinary text.
var goTextDefinition = regexp.MustCompile(`(?m)^type (\w+) = text; //lockstep:examples (\[.*\])$`)

// GoExamples returns texts that are likely to be valid if t stands for a Go type that parses its text, such as a UUID.
// It returns nil for other types, and for the types in a message. The caller must not modify the result.
func (t *Type) GoExamples() []string { return t.resolved().examples }

// readGoExamples gives the types of d the examples in the comments of did. It ignores a malformed list.
func (d *Description) readGoExamples(did string) {
	for _, match := range goTextDefinition.FindAllStringSubmatch(did, -1) {
		var examples []string
		t := d.types[match[1]]
		if t != nil && t.Kind == Text && json.Unmarshal([]byte(match[2]), &examples) == nil && len(examples) > 0 {
			t.examples = examples
		}
	}
}

// goTagsDefinition matches the line that defines a struct with json tags. The comment maps them to fields, in JSON.
var goTagsDefinition = regexp.MustCompile(`(?m)^type (\w+) = record [^/\n]*; //lockstep:tags (\{.*\})$`)

// GoField returns the name of the field that has the given name in its json tag, if t stands for a Go struct. It
// returns "" if there is none, and if the two names differ only in letter case and underscores.
func (t *Type) GoField(tag string) string { return t.resolved().tags[tag] }

// readGoTags gives the types of d the tags in the comments of did. It ignores a malformed list.
func (d *Description) readGoTags(did string) {
	for _, match := range goTagsDefinition.FindAllStringSubmatch(did, -1) {
		var tags map[string]string
		if t := d.types[match[1]]; t != nil && json.Unmarshal([]byte(match[2]), &tags) == nil {
			t.tags = tags
		}
	}
}

// GoUnmarshalersComment begins the line that lists the types for which HasGoUnmarshaler is true, with spaces between them.
const GoUnmarshalersComment = "//lockstep:unmarshalers "

// HasGoUnmarshaler reports whether t stands for a compound Go type that reads its own JSON. The modules of releases up
// to 0.11.0 do not tell.
func (t *Type) HasGoUnmarshaler() bool { return t.resolved().unmarshals }

func (d *Description) readGoUnmarshalers(did string) {
	_, rest, _ := strings.Cut(did, "\n"+GoUnmarshalersComment)
	list, _, _ := strings.Cut(rest, "\n")
	for name := range strings.SplitSeq(list, " ") {
		if t := d.types[name]; t != nil {
			t.unmarshals = true
		}
	}
}
