package canister

import (
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
	"runtime"
	"testing"
)

// TestEqualChecksumsAreNotEqualModules: prepared programs are looked up by a checksum, for which collisions are easy to
// construct.
func TestEqualChecksumsAreNotEqualModules(t *testing.T) {
	var inUse []*Program
	for _, name := range []string{"a", "b"} {
		wasm := []byte("\x00asm\x01\x00\x00\x00\x00\x06\x01" + name)            // a custom section
		wasm = binary.LittleEndian.AppendUint32(wasm, crc32.ChecksumIEEE(wasm)) // all bytes that end in their CRC have one CRC
		p, err := Prepare(wasm, DefaultLimits())
		if err != nil {
			t.Fatal(err)
		}
		if p.Hash != sha256.Sum256(wasm) {
			t.Errorf("module %s is given the program of another one", name)
		}
		inUse = append(inUse, p)
	}
	runtime.KeepAlive(inUse)
}
