package values

import (
	"encoding"
	"fmt"
	"math/big"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// maxDepth ends a value that contains itself. Package candid has the same limit.
const maxDepth = 200

var (
	timeType   = reflect.TypeFor[time.Time]()
	bigIntType = reflect.TypeFor[big.Int]()
	textType   = reflect.TypeFor[textCodec]()
)

type textCodec interface {
	encoding.TextMarshaler
	encoding.TextUnmarshaler
}

// Fold returns the form in which names are compared: Go's UserID matches user_id and userId.
func Fold(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }

type pairing struct {
	goType reflect.Type
	candid *candid.Type
}

// pairings caches the results of pairFields.
var pairings sync.Map

// pairFields returns, for each field of the record or variant t, the index of its field in the struct s, or -1. A field
// of s that t lacks is an error.
func pairFields(s reflect.Type, t *candid.Type) ([]int, error) {
	if known, ok := pairings.Load(pairing{s, t}); ok {
		return known.([]int), nil
	}
	indexes := make([]int, len(t.Fields))
	for i := range indexes {
		indexes[i] = -1
	}
	position := 0
	for i := range s.NumField() {
		f := s.Field(i)
		if !codec.Sent(f.IsExported() || f.Anonymous && f.Type.Kind() == reflect.Struct, f.Tag) {
			continue
		}
		at := findField(t, f.Name)
		if at < 0 && clientjson.IsTuple(t) && position < len(indexes) {
			at = position
		}
		if at < 0 || indexes[at] >= 0 {
			return nil, fmt.Errorf("%v has a field %s, but the program's type has only %v", s, f.Name, t.Fields)
		}
		indexes[at] = i
		position++
	}
	pairings.Store(pairing{s, t}, indexes)
	return indexes, nil
}

// findField returns the index of the field of t that a Go name stands for, or -1.
func findField(t *candid.Type, name string) int {
	found, exact := -1, codec.SnakeCase(name)
	for i, f := range t.Fields {
		if f.Name == exact || found < 0 && Fold(f.Name) == Fold(name) {
			found = i
		}
	}
	return found
}

func isPair(t *candid.Type) bool { return clientjson.IsTuple(t) && len(t.Fields) == 2 }

func isBytes(v reflect.Value, t *candid.Type) bool {
	return v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 && t.Elem.Resolved().Kind == candid.Nat8
}

func mismatch(v reflect.Value, t *candid.Type) error {
	want := t.Kind.String()
	if t.IsGoTime() {
		want = []string{"time.Duration", "time.Time"}[len(t.Fields)-1]
	}
	if !v.IsValid() {
		return fmt.Errorf("nil does not match the program's %s", want)
	}
	return fmt.Errorf("%v does not match the program's %s", v.Type(), want)
}
