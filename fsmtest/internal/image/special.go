package image

import (
	"bytes"
	clist "container/list"
	"database/sql"
	"fmt"
	"math/big"
	"net"
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// stringerTypes lists the standard library types that are fully described by their String method.
var stringerTypes = []reflect.Type{
	reflect.TypeFor[strings.Builder](), reflect.TypeFor[big.Int](), reflect.TypeFor[big.Rat](), reflect.TypeFor[big.Float](),
	reflect.TypeFor[regexp.Regexp](), reflect.TypeFor[netip.Addr](), reflect.TypeFor[netip.AddrPort](), reflect.TypeFor[netip.Prefix](),
	reflect.TypeFor[net.IP](), reflect.TypeFor[net.IPNet](),
	reflect.TypeFor[net.IPAddr](), reflect.TypeFor[net.TCPAddr](), reflect.TypeFor[net.UDPAddr](),
	reflect.TypeFor[net.UnixAddr](),
}

// specialOf returns a function that builds the image of a value of type t, if t's fields do not represent its value, as
// with time.Time, sync.Map or a database. For other types it returns nil.
func specialOf(t reflect.Type) func(*walker, reflect.Value) *Image {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return timeImage
	case t == reflect.TypeFor[sync.Map]():
		return syncMapImage
	case t == reflect.TypeFor[clist.List]():
		return listImage
	case t == reflect.TypeFor[clist.Element]():
		return func(w *walker, v reflect.Value) *Image { return w.walkAny(v.Addr().Interface().(*clist.Element).Value) }
	case t == reflect.TypeFor[bytes.Buffer]():
		return bufferImage
	case t == reflect.TypeFor[sql.DB]():
		return sqlImage
	case t.Name() == "DB" && (t.PkgPath() == "go.etcd.io/bbolt" || t.PkgPath() == "github.com/boltdb/bolt"):
		return boltImage
	case slices.Contains(stringerTypes, t):
		return stringerImage
	case t.PkgPath() == "unique" && strings.HasPrefix(t.Name(), "Handle["):
		return handleImage
	case t.PkgPath() == "sync/atomic" && t.Kind() == reflect.Struct:
		if _, ok := reflect.PointerTo(t).MethodByName("Load"); ok {
			return atomicImage
		}
	}
	return nil
}

func timeImage(_ *walker, v reflect.Value) *Image {
	at := v.Addr().Interface().(*time.Time)
	return newScalar(at.UTC().Format(time.RFC3339Nano), at.IsZero())
}

func syncMapImage(w *walker, v reflect.Value) *Image {
	var parts []mapEntry
	v.Addr().Interface().(*sync.Map).Range(func(key, value any) bool {
		parts = append(parts, w.entry(reflect.ValueOf(key), reflect.ValueOf(&value).Elem()))
		return true
	})
	return w.table(parts)
}

func listImage(w *walker, v reflect.Value) *Image {
	var parts []Part
	for e := v.Addr().Interface().(*clist.List).Front(); e != nil; e = e.Next() {
		parts = append(parts, Part{Image: w.walkAny(e.Value)})
	}
	return join(List, parts)
}

func bufferImage(_ *walker, v reflect.Value) *Image {
	return textImage(v.Addr().Interface().(*bytes.Buffer).String())
}

func stringerImage(_ *walker, v reflect.Value) *Image {
	return NewLeaf(Leaf, v.Addr().Interface().(fmt.Stringer).String(), v.IsZero())
}

func handleImage(w *walker, v reflect.Value) *Image {
	if v.IsZero() { // Value would panic
		return NewLeaf(Leaf, "nil", true)
	}
	return w.walkCopy(v.MethodByName("Value").Call(nil)[0])
}

func atomicImage(w *walker, v reflect.Value) *Image {
	return w.walkCopy(v.Addr().MethodByName("Load").Call(nil)[0])
}

// walkAny returns the image of value as the contents of an interface, including its dynamic type.
func (w *walker) walkAny(value any) *Image {
	return w.walk(reflect.ValueOf(&value).Elem())
}
