package program

import (
	"bytes"
	"testing"
)

// The engine compiles code for each element that is passive, an expression, or beyond its table. None may reach it.
func TestElementsAreFlattened(t *testing.T) {
	function, null := []byte{opRefFunc, 0, opEnd}, []byte{opRefNull, byte(FuncRef), opEnd}
	declared := []byte{3, 0, 1, 0}
	at := func(offset byte) []byte { return []byte{2, 0, opI32Const, offset, opEnd, 0, 1, 0} }
	for name, c := range map[string]struct{ segment, want []byte }{
		"passive": {[]byte{1, 0, 3, 0, 0, 0}, vec(declared)},
		"expressions": {append([]byte{4, opI32Const, 1, opEnd}, vec(function, null, function)...),
			vec(declared, at(1), at(3))},
		"computed offset": {[]byte{0, opI32Const, 1, opI32Const, 1, opI32Add, opEnd, 1, 0}, vec(declared, at(2))},
		"too long": {[]byte{0, opI32Const, 3, opEnd, 2, 0, 0},
			vec(declared, []byte{6, 0, opI32Const, 5, opEnd, byte(FuncRef), 0})},
	} {
		p, err := Prepare(wasm(typeSection, types, functionSection, oneFunc, tableSection, vec([]byte{byte(FuncRef), 0, 4}),
			elementSection, vec(c.segment), codeSection, code()), testConfig())
		if err != nil {
			t.Fatal(err)
		}
		m, err := decode(p.Metered())
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(m.elements, c.want) {
			t.Errorf("%s: got % x, want % x", name, m.elements, c.want)
		}
	}
}
