package fsm

import (
	"bytes"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

// fillRandomly sets every exported field of v, so that a field which a direct encoder lacks changes the library's
// encoding. Numbers and lengths lie around the limits of CBOR's short forms.
func fillRandomly(v reflect.Value, r *rand.Rand) {
	edges := []uint64{0, 23, math.MaxUint8, math.MaxUint16, math.MaxUint32, math.MaxInt64, math.MaxUint64}
	number := edges[r.IntN(len(edges))] + r.Uint64N(2)
	switch length := int(edges[r.IntN(3)] + r.Uint64N(2)); v.Kind() {
	case reflect.Bool:
		v.SetBool(r.IntN(2) == 0)
	case reflect.Int64:
		v.SetInt(int64(number))
	case reflect.String:
		v.SetString(strings.Repeat("é", length/2) + strings.Repeat("x", length%2))
	case reflect.Pointer: // Message.Extra, which a plain round does not have
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				fillRandomly(value, r)
			}
		}
	case reflect.Slice:
		if r.IntN(4) == 0 {
			return
		}
		if v.Type().Elem().Kind() != reflect.Uint8 {
			length = min(length, 24)
		}
		v.Set(reflect.MakeSlice(v.Type(), length, length))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			fillRandomly(v.Index(i), r)
		}
	default:
		v.SetUint(number)
	}
}

func randomValue[T any](seed uint64) *T {
	v := new(T)
	fillRandomly(reflect.ValueOf(v).Elem(), rand.New(rand.NewPCG(seed, 0)))
	return v
}

func wantLibraryEncoding[T any](t *testing.T, encode func(cborWriter, *T) cborWriter) {
	for seed := range uint64(300) {
		v := randomValue[T](seed)
		if got, want := encode(nil, v), mustEncode(v); !bytes.Equal(got, want) {
			t.Fatalf("%T of seed %d:\n got %x\nwant %x", v, seed, got, want)
		}
	}
}

// The encodings are hashed into the state root.
func TestCBORWriter_EncodesAsTheLibrary(t *testing.T) {
	wantLibraryEncoding(t, cborWriter.canisterHead)
	wantLibraryEncoding(t, cborWriter.cycleSupply)
	wantLibraryEncoding(t, cborWriter.session)
}

// wantLibraryDecoding checks that decodePlainRound either leaves payload to the library or agrees with it, and reports
// whether it decoded payload.
func wantLibraryDecoding(t *testing.T, payload []byte) bool {
	got, ok := decodePlainRound(payload)
	if !ok {
		return false
	}
	var want Round
	if err := decMode.Unmarshal(payload, &want); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("payload %x:\n got %+v\nwant %+v, %v", payload, got, want, err)
	}
	return true
}

func TestDecodePlainRound_DecodesAsTheLibrary(t *testing.T) {
	for seed := range uint64(300) {
		round := randomValue[Round](seed)
		if ok := wantLibraryDecoding(t, mustEncode(round)); ok != (round.Time >= 0) {
			t.Fatalf("seed %d, time %d: decoded directly: %t", seed, round.Time, ok)
		}
	}
}

func TestDecodePlainRound_AcceptsNothingMoreThanTheLibrary(t *testing.T) {
	valid := mustEncode(sampleRound())
	wantLibraryDecoding(t, append(bytes.Clone(valid), 0))
	for at := range valid {
		wantLibraryDecoding(t, valid[:at])
		for b := range 256 {
			wantLibraryDecoding(t, bytes.Join([][]byte{valid[:at], valid[at+1:]}, []byte{byte(b)}))
			wantLibraryDecoding(t, bytes.Join([][]byte{valid[:at], valid[at+1:]}, []byte{0x19, 1, byte(b)}))
		}
	}
}

// A log store or raft may reuse an entry's bytes.
func TestDecodePlainRound_CopiesItsInput(t *testing.T) {
	payload := mustEncode(sampleRound())
	got, _ := decodePlainRound(payload)
	if clear(payload); !reflect.DeepEqual(&got, sampleRound()) {
		t.Errorf("after clearing the payload: %+v", got)
	}
}

func FuzzDecodePlainRound(f *testing.F) {
	f.Add(mustEncode(sampleRound()))
	f.Fuzz(func(t *testing.T, payload []byte) { wantLibraryDecoding(t, payload) })
}
