package clientjson

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"math"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// These name the shapes of methodOf.
const (
	aString Ref = iota
	anInt
	aFloat
	aTime
	aRaw
	aNumber
	someBytes
	aList
	aMap
	aStruct
	aLevel
	aLoop
	undecodable
	rawsByInt
	aTriple
)

func methodOf(params ...Ref) *Method {
	path := func(names ...string) (ids []uint32) {
		for _, name := range names {
			ids = append(ids, candid.Hash(name))
		}
		return ids
	}

	table := Table{Methods: map[string]*Method{"m": {Params: params}}, Shapes: []Shape{
		aString:   {Kind: String},
		anInt:     {Kind: Integer, Range: candid.Int8},
		aFloat:    {Kind: Float},
		aTime:     {Kind: Time},
		aRaw:      {Kind: Raw, Name: "json.RawMessage"},
		aNumber:   {Kind: Number},
		someBytes: {Kind: Bytes},
		aList:     {Kind: Slice, Elem: aString},
		aMap:      {Kind: Map, Key: anInt, Elem: aList},
		aStruct: {Kind: Struct, Fields: []Field{{Name: "n", Path: path("count"), Shape: anInt, Quoted: true},
			{Name: "Body", Path: path("base", "body"), Shape: aRaw}, {Name: "tags", Path: path("tags"), Shape: aList}}},
		aLevel:      {Kind: Custom, Name: "Level", Constants: []string{"low", "high", "other"}},
		aLoop:       {Kind: Custom, Inputs: []Ref{aLoop}},
		undecodable: {Kind: Null, Name: "map[Seat]int"},
		rawsByInt:   {Kind: Map, Key: anInt, Elem: aRaw},
		aTriple:     {Kind: Array, Elem: anInt, Len: 3},
	}}
	return Load([]byte(table.Encode()))["m"]
}

func encoded(t *testing.T, text string) []byte {
	t.Helper()
	message, err := candid.Encode("("+text+")", nil)
	if err != nil {
		t.Fatal(err)
	}
	return message
}

const epoch = `record { "time.sec" = 0 : int64; "time.nsec" = 5 : nat32 }`

func TestTranslate(t *testing.T) {
	for _, test := range []struct {
		shape            Ref
		arg, want, doubt string
	}{
		{shape: aTriple, arg: `vec { 7 : int8 }`, want: `[7,0,0]`},
		{shape: aString, arg: `"<\"é"`, want: `"<\"é"`},
		{shape: aFloat, arg: `0.1 : float32`, want: `0.1`},
		{shape: anInt, arg: `record { "time.Duration" = -5 : int64 }`, want: `-5`},
		{shape: aTime, arg: epoch, want: `"1970-01-01T00:00:00.000000005Z"`},
		{shape: someBytes, arg: `blob "hi"`, want: `"aGk="`},
		{shape: aMap, arg: `vec { record { -1 : int8; vec { "a" } } }`, want: `{"-1":["a"]}`},
		{shape: aStruct, arg: `record { count = 3 : int8; base = opt record { body = blob "[1]" } }`,
			want: `{"n":"3","Body":[1]}`},
		{shape: aLevel, arg: `record { "json.text" = "a" }`, want: `"a"`},
		{shape: aLevel, arg: `record { "json.text" = "" }`, want: `null`},
		{shape: aLevel, arg: `"a"`, want: `"a"`, doubt: "Level"},
		{shape: aRaw, arg: `blob ""`, doubt: "an invalid json.RawMessage"},
		{shape: aTime, arg: strings.Replace(epoch, "0", "300000000000", 1), doubt: "the year 11476"},
		{shape: undecodable, arg: `vec { 1 }`, doubt: "map[Seat]int"},
	} {
		a := NewSmallWriter(1).Translate(methodOf(test.shape), encoded(t, test.arg))
		if test.want != "" && string(a.JSON) != "["+test.want+"]"+codec.TypedReplySuffix {
			t.Errorf("%s gives %q, want %s", test.arg, a.JSON, test.want)
		}
		if a.Altered != (test.want == "") || (a.Doubt == "") != (test.doubt == "") || !strings.Contains(a.Doubt, test.doubt) {
			t.Errorf("%s: altered is %t, and the doubt %q", test.arg, a.Altered, a.Doubt)
		}
	}
}

func TestVaryReachesWhatCandidLacks(t *testing.T) {
	w, m := NewSmallWriter(1), methodOf(aTime, aMap, aStruct)
	arg := encoded(t, epoch+`, vec { record { 1 : int8; vec { "a" } } }, record { count = 3 : int8; tags = vec { "b" } }`)
	var all []byte
	for range 300 {
		all = append(all, w.Vary(m, arg).JSON...)
	}

	for _, want := range []string{`T02:00:00.000000005+02:00"`, `+00:00"`, `,null,`, `{"1":null}`, `{"n":"3"}`, `"tags":null`} {
		if !bytes.Contains(all, []byte(want)) {
			t.Errorf("no variation has %s", want)
		}
	}
}

// A user's --did, or an unmarshaler's input, may have other types than the argument.
func TestEveryShapeGivesValidJSONForEveryValue(t *testing.T) {
	w := NewSmallWriter(1)
	for shape := range rawsByInt + 1 {
		m := methodOf(shape)
		for _, text := range []string{`""`, `1`, `null`, `opt true`, epoch, `vec { record { 1; 2 } }`, `blob "{"`, `record {}`} {
			arg := encoded(t, text)
			for range 30 {
				if got := w.Vary(m, m.Repair(arg)).JSON; !json.Valid(got) {
					t.Fatalf("shape %d gives %q for %s", shape, got, text)
				}
			}
		}
	}
}

func TestTheWriterLearnsWhatAnUnmarshalerAccepts(t *testing.T) {
	w, m, arg := NewSmallWriter(1), methodOf(aLevel), encoded(t, "7")
	const calls = 1000
	accepted := 0
	for range calls {
		ok := bytes.HasPrefix(w.Vary(m, arg).JSON, []byte(`["high"]`))
		w.Learn(ok)
		if ok {
			accepted++
		}
	}
	if accepted < calls*2/5 {
		t.Errorf("%d of %d calls were accepted", accepted, calls)
	}
}

func TestRepair(t *testing.T) {
	m := methodOf(someBytes, aNumber, aStruct, rawsByInt)
	argOf := func(text string) []byte {
		const format = `blob "{", "?", record { base = opt record { body = blob "?" } }, vec { record { 1; blob "?" } }`
		return encoded(t, strings.ReplaceAll(format, "?", text))
	}

	if valid := argOf("12"); !bytes.Equal(m.Repair(valid), valid) {
		t.Error("valid values were changed")
	}
	for _, invalid := range []string{"", "x", " 1"} {
		a := NewSmallWriter(1).Translate(m, m.Repair(argOf(invalid)))
		if a.Doubt != "" || !bytes.HasPrefix(a.JSON, []byte(`["ew==",`)) {
			t.Errorf("%q gives %s, with the doubt %q", invalid, a.JSON, a.Doubt)
		}
	}
}

func TestRepairRemovesWhatJSONLacks(t *testing.T) {
	m := methodOf(aFloat, aTime, aTime, undecodable)
	late := strings.Replace(epoch, "0 : int64", "300_000_000_000 : int64", 1)
	arg := encoded(t, "2.5 : float64, "+late+", "+epoch+", vec { record { 1; 2 } }")
	bits := func(x float64) []byte { return binary.LittleEndian.AppendUint64(nil, math.Float64bits(x)) }
	arg = bytes.Replace(arg, bits(2.5), bits(math.Inf(-1)), 1)

	last := `record { "time.sec" = 253402300799 : int64; "time.nsec" = 0 : nat32 }`
	want := encoded(t, "-1.7976931348623157e308 : float64, "+last+", "+epoch+", vec { record { 1; 2 } }")
	want = append(want[:len(want)-3], 0)
	if got := m.Repair(arg); !bytes.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnInvalidSectionHasNoMethods(t *testing.T) {
	for _, section := range []string{``, `{"methods":{"m":null}}`, `{"methods":{"m":{"params":[0]}}}`,
		`{"methods":{"m":{}},"shapes":[{"kind":"slice","elem":1}]}`, `{"methods":{"m":{}},"shapes":[{"kind":"integer"}]}`} {
		if Load([]byte(section)) != nil {
			t.Errorf("%s was loaded", section)
		}
	}
}
