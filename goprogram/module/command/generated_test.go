package command

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

var structuredFormats = []Format{JSON, Gob, MessagePack, Protobuf}

// largeCommand returns a method whose command has a field of each shape, and the program's decoder for it.
func largeCommand(t *testing.T, format Format) (_ *Method, decode func([]byte) error) {
	if format == Protobuf {
		descriptor := protoDescriptor(t)
		return applyMethod(t, encodedAs(format, protoShape)), func(data []byte) error {
			return proto.Unmarshal(data, dynamicpb.NewMessage(descriptor))
		}
	}

	shape := structOf("All")
	var fields []reflect.StructField
	for i, s := range samples {
		name := "F" + strconv.Itoa(i)
		shape.Fields = append(shape.Fields, field(name, s.shape))
		fields = append(fields, reflect.StructField{Name: name, Type: reflect.TypeOf(s.want)})
	}
	return applyMethod(t, encodedAs(format, shape)), func(data []byte) error {
		return libraries[format](bytes.NewReader(data)).Decode(reflect.New(reflect.StructOf(fields)).Interface())
	}
}

func generatedMessage(t *testing.T, f *Form, seed uint64) []byte {
	t.Helper()
	return f.Encode(typedArgument(t, f, candid.Example(f.Types(), rand.New(rand.NewPCG(seed, 0)))))
}

func TestGeneratedCommandsGetPastTheDecoder(t *testing.T) {
	for _, format := range structuredFormats {
		m, decode := largeCommand(t, format)
		for seed := range uint64(50) {
			message := generatedMessage(t, m.Forms[0], seed)
			if err := decode(blobIn(t, message)); err != nil {
				t.Fatalf("%s, seed %d: the library refuses %q: %v", format, seed, message, err)
			}
			if f, typed := m.Decode(message); f == nil || !bytes.Equal(f.Encode(typed), message) {
				t.Fatalf("%s, seed %d: %q does not survive a round trip", format, seed, message)
			}
		}
	}
}

func TestTruncatedCommandsAreRefused(t *testing.T) {
	for _, format := range structuredFormats {
		m, decode := largeCommand(t, format)
		message := generatedMessage(t, m.Forms[0], 1)
		data := blobIn(t, message)

		for n := range len(data) {
			// Protobuf that ends between two fields is a shorter message.
			mayBeValid := format == Protobuf && decode(data[:n]) == nil
			if f, _ := m.Recognize(applyMessage(data[:n])); f != nil && !mayBeValid {
				t.Errorf("%s: %q is accepted", format, data[:n])
			}
			if f, _ := m.Nearest(message[:n]); f != nil {
				t.Errorf("%s: the truncated Candid %q is accepted", format, message[:n])
			}
		}
	}
}

// A search mutates bytes freely. No reader may panic on the result, and Decode must not change what it means.
func TestCorruptCommandsAreRefusedOrKeepTheirBytes(t *testing.T) {
	for _, format := range structuredFormats {
		m, _ := largeCommand(t, format)
		valid := blobIn(t, generatedMessage(t, m.Forms[0], 1))

		const rounds = 300
		accepted := 0
		for seed := range uint64(rounds) {
			message := applyMessage(corrupt(valid, rand.New(rand.NewPCG(seed, 0))))
			if f, typed := m.Decode(message); f != nil {
				accepted++
				if again := f.Encode(typed); !bytes.Equal(again, message) {
					t.Errorf("%s, seed %d: %q is accepted as %q", format, seed, message, again)
				}
			}
			if f, typed := m.Nearest(message); f != nil && f.Encode(typed) == nil {
				t.Errorf("%s, seed %d: Nearest(%q) is no typed argument", format, seed, message)
			}
			if text := m.Text(message); text != "" && m.IsNoCommand(message) {
				t.Errorf("%s, seed %d: %s counts as no command", format, seed, text)
			}
		}

		if accepted == 0 || accepted == rounds {
			t.Errorf("%s: Decode accepts %d of %d, so one outcome is not tested", format, accepted, rounds)
		}
	}
}

// corrupt returns a copy of data with a bit flipped, a byte removed, or a huge length inserted.
func corrupt(data []byte, r *rand.Rand) []byte {
	data = slices.Clone(data)
	at := r.IntN(len(data))
	switch r.IntN(3) {
	case 0:
		data[at] ^= 1 << r.IntN(8)
		return data
	case 1:
		return slices.Delete(data, at, at+1)
	}

	// In gob, in a MessagePack array, and in protobuf.
	lengths := []string{"\xfc\x7f\xff\xff\xff", "\xdd\x7f\xff\xff\xff", "\xff\xff\xff\xff\x07"}
	return slices.Insert(data, at, []byte(lengths[r.IntN(len(lengths))])...)
}
