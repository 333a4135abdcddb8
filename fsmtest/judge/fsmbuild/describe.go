package fsmbuild

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// describe returns an entry's data as one line for a report, or "" if its format is unknown. It implements
// fsmprogram.Program.Describe. isComplete says that the inferred forms cover all parts of the commands. Incomplete
// forms may hide a payload, so data that is JSON is then shown as JSON.
func describe(entries *command.Entries, isComplete bool, data []byte) string {
	_, text := entries.Read(data)
	if text != "" && isComplete {
		return text
	}

	if object := jsonObject(data); object != nil {
		return jsonText(object)
	}
	if object := jsonObject(data[min(1, len(data)):]); object != nil { // after a byte with the kind
		return fmt.Sprintf("0x%02x + %s", data[0], jsonText(object))
	}
	return text
}

// jsonObject decodes data as a JSON object, or returns nil.
func jsonObject(data []byte) (object map[string]any) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if !json.Valid(data) || d.Decode(&object) != nil {
		return nil
	}
	return object
}

// zeroTexts has the results of jsonText for zero values.
var zeroTexts = []string{"null", "false", "0", `""`, "[]", "{}"}

// jsonText formats a decoded value on one line, without the members that are zero.
func jsonText(value any) string {
	var parts []string
	switch value := value.(type) {
	case nil:
		return "null"
	case string:
		return strconv.Quote(value)
	case []any:
		for _, item := range value {
			parts = append(parts, jsonText(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			if text := jsonText(value[name]); !slices.Contains(zeroTexts, text) {
				parts = append(parts, strconv.Quote(name)+": "+text)
			}
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return fmt.Sprint(value)
}
