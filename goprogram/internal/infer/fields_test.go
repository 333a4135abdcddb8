package infer

import "testing"

// A machine may rightly lose the difference between empty and nil if its server never sends an empty list.
func TestListsThatAreOmittedIfEmpty(t *testing.T) {
	const command = `
		type Command struct {
			L []bool          "json:\",omitempty\" msgpack:\",omitempty\""
			M map[string]bool "json:\",omitempty\" msgpack:\",omitempty\""
			Z []bool          "json:\",omitzero\""
		}`

	expectInferences(t, []inference{{
		name:   "JSON",
		source: command + "\nfunc (f *FSM) Apply(data []byte) { json.Unmarshal(data, new(Command)) }",
		want:   `json(Command{L []bool, M map[string]bool, Z *[]bool})`,
	}, {
		name: "MessagePack",
		source: `import "github.com/vmihailenco/msgpack/v5"` + command +
			"\nfunc (f *FSM) Apply(data []byte) { msgpack.Unmarshal(data, new(Command)) }",
		want: `msgpack(Command{L#1 []bool, M#2 map[string]bool, Z#3 *[]bool})`,
	}})
}
