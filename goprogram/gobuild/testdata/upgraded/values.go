package upgraded

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"time"
)

// key is the target of the pointers that are map keys. Each has another id.
type key struct{ id uint64 }

type pair[A, B any] struct {
	a A
	b B
}

// dynamicValues has a value of each type that is generated for an interface.
var dynamicValues = []any{0, "", new(int), []any{}, map[string]any{}, time.Time{}, t0{}, new(t1), []t2{}, anyPair{}}

type anyPair = pair[any, *int]

// open makes an unexported field accessible.
func open(v reflect.Value) reflect.Value {
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
}

// filler generates values. A pointer may point to any earlier variable, and a slice may be part of any earlier array.
type filler struct {
	*rand.Rand
	earlier map[reflect.Type][]reflect.Value // pointers, slices and maps
}

func fill(root any, seed uint64) {
	f := filler{rand.New(rand.NewPCG(seed, 0)), map[reflect.Type][]reflect.Value{}}
	f.fill(reflect.ValueOf(root).Elem(), 3)
}

func (f filler) remember(v reflect.Value) { f.earlier[v.Type()] = append(f.earlier[v.Type()], v) }

func (f filler) fill(v reflect.Value, depth int) {
	if p, ok := v.Addr().Interface().(**key); ok {
		*p = &key{f.Uint64()}
		f.remember(reflect.ValueOf(*p))
		return
	}
	f.remember(v.Addr())
	switch p := v.Addr().Interface().(type) {
	case *time.Time:
		zones := []*time.Location{time.UTC, time.Local, time.FixedZone("X", f.IntN(9999))}
		*p = time.Unix(f.Int64N(1<<40)-1<<39, f.Int64N(1e9)).In(zones[f.IntN(3)])
		return
	case *big.Int:
		p.Lsh(big.NewInt(f.Int64N(9)-4), f.UintN(200))
		return
	}
	switch k := v.Kind(); {
	case k == reflect.Struct:
		for _, i := range f.Perm(v.NumField()) {
			f.fill(open(v.Field(i)), depth)
		}
	case k == reflect.Array:
		f.elements(v.Slice(0, v.Len()), depth)
	case f.IntN(6) == 0: // zero
	case k == reflect.Interface:
		value := reflect.New(reflect.TypeOf(dynamicValues[f.IntN(len(dynamicValues))])).Elem()
		if depth > 0 {
			f.fill(value, depth-1)
		}
		v.Set(value)
	case k == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(int64(f.Uint64()))
	case v.CanUint():
		v.SetUint(f.Uint64())
	case v.CanFloat():
		v.SetFloat([]float64{math.NaN(), math.Copysign(0, -1), math.Inf(1), f.NormFloat64()}[f.IntN(4)])
	case v.CanComplex():
		v.SetComplex(complex(f.Float64(), -f.Float64()))
	case k == reflect.String:
		v.SetString(strings.Repeat(string([]byte{byte(f.Uint32())}), f.IntN(4)*f.IntN(60)))
	case len(f.earlier[v.Type()]) > 0 && f.IntN(2) == 0:
		f.share(v)
	case depth > 0:
		f.allocate(v, depth-1)
	}
}

func (f filler) elements(slice reflect.Value, depth int) {
	f.remember(slice)
	for i := range slice.Len() {
		f.fill(slice.Index(i), depth)
	}
}

func (f filler) share(v reflect.Value) {
	list := f.earlier[v.Type()]
	other := list[f.IntN(len(list))]
	if v.Kind() == reflect.Slice {
		cuts := []int{f.IntN(other.Cap() + 1), f.IntN(other.Cap() + 1), f.IntN(other.Cap() + 1)}
		slices.Sort(cuts)
		other = other.Slice3(cuts[0], cuts[1], cuts[2])
	}
	v.Set(other)
}

func (f filler) allocate(v reflect.Value, depth int) {
	switch t, n := v.Type(), f.IntN(4); t.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		f.fill(v.Elem(), depth)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(t, n, n+f.IntN(3)))
		f.elements(v.Slice(0, n), depth)
	case reflect.Map:
		m := reflect.MakeMap(t)
		v.Set(m)
		f.remember(m)
		for range n {
			key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
			f.fill(key, depth)
			f.fill(value, depth)
			m.SetMapIndex(key, value)
		}
	}
}

// dumper prints each variable once, and afterwards only its number. So two dumps are equal only if the same variables
// are shared.
type dumper struct {
	strings.Builder
	numbers map[any]int
}

func dump(root any) string {
	d := &dumper{numbers: map[any]int{}}
	d.dump(reflect.ValueOf(root).Elem())
	return d.String()
}

func (d *dumper) isNew(identity any) bool {
	n, seen := d.numbers[identity]
	if seen {
		fmt.Fprintf(d, "#%d ", n)
	} else {
		d.numbers[identity] = len(d.numbers)
	}
	return !seen
}

func (d *dumper) dump(v reflect.Value) {
	if v.Type().Size() == 0 || !d.isNew(v.Addr().Interface()) {
		return
	}
	switch p := v.Addr().Interface().(type) {
	case *time.Time:
		fmt.Fprint(d, p.String(), p.Location() == time.UTC, p.Location() == time.Local, " ")
		return
	case *big.Int:
		fmt.Fprint(d, p, " ")
		return
	}
	switch k := v.Kind(); {
	case k == reflect.Struct:
		for i := range v.NumField() {
			d.dump(open(v.Field(i)))
		}
	case k == reflect.Array:
		d.elements(v)
	case k == reflect.Interface && !v.IsNil():
		fmt.Fprintf(d, "(%v)", v.Elem().Type())
		d.dumpCopy(v.Elem())
	case k == reflect.String:
		fmt.Fprintf(d, "%.4q%d ", v, v.Len())
	case k != reflect.Pointer && k != reflect.Slice && k != reflect.Map || v.IsNil():
		fmt.Fprintf(d, "%#v ", v)
	case k == reflect.Pointer:
		d.WriteString("&")
		d.dump(v.Elem())
	case k == reflect.Slice:
		fmt.Fprintf(d, "[%d:%d] ", v.Len(), v.Cap())
		d.elements(v.Slice(0, v.Cap()))
	case d.isNew(v.UnsafePointer()):
		d.entries(v)
	}
}

func (d *dumper) elements(v reflect.Value) {
	for i := range v.Len() {
		d.dump(v.Index(i))
	}
}

func (d *dumper) entries(m reflect.Value) {
	keys := m.MapKeys()
	slices.SortFunc(keys, func(a, b reflect.Value) int {
		return strings.Compare(fmt.Sprintf("%#v", a), fmt.Sprintf("%#v", b))
	})
	fmt.Fprintf(d, "map%d ", len(keys))
	for _, key := range keys {
		d.dumpCopy(key)
		d.dumpCopy(m.MapIndex(key))
	}
}

// dumpCopy dumps a value that has no address.
func (d *dumper) dumpCopy(v reflect.Value) {
	variable := reflect.New(v.Type()).Elem()
	variable.Set(v)
	d.dump(variable)
}
