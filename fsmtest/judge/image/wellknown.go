package image

import (
	"bytes"
	clist "container/list"
	"database/sql"
	"fmt"
	"log/slog"
	"math/big"
	"net"
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// This file has the readers for well-known types, whose fields do not represent their values. Each reader builds the
// image of an addressable value of its type.

// stringerTypes lists the standard library types that are fully described by their String method.
var stringerTypes = []reflect.Type{
	reflect.TypeFor[strings.Builder](), reflect.TypeFor[big.Int](), reflect.TypeFor[big.Rat](),
	reflect.TypeFor[regexp.Regexp](), reflect.TypeFor[netip.Addr](), reflect.TypeFor[netip.AddrPort](),
	reflect.TypeFor[netip.Prefix](), reflect.TypeFor[net.IP](), reflect.TypeFor[net.IPNet](),
	reflect.TypeFor[net.IPAddr](), reflect.TypeFor[net.TCPAddr](), reflect.TypeFor[net.UDPAddr](),
	reflect.TypeFor[net.UnixAddr](), reflect.TypeFor[time.Location](),
}

// customReaderOf returns a function that builds the image of a value of type t, if t's fields do not represent its
// value, as with time.Time, sync.Map or a database. For other types it returns nil.
func customReaderOf(t reflect.Type) func(*walker, reflect.Value) *Image {
	switch {
	case slices.Contains(stringerTypes, t):
		return stringerImage
	case t.Kind() != reflect.Struct:
		return nil
	case t.ConvertibleTo(reflect.TypeFor[time.Time]()):
		return timeImage
	case t == reflect.TypeFor[big.Float](): // String rounds to ten digits
		return func(_ *walker, v reflect.Value) *Image {
			return NewLeaf(Leaf, v.Addr().Interface().(*big.Float).Text('g', -1), v.IsZero())
		}
	case t == reflect.TypeFor[slog.Value]():
		return func(w *walker, v reflect.Value) *Image { return w.walkAny(v.Interface().(slog.Value).Any()) }
	case t.NumField() == 2 && t.Field(0).PkgPath == library.Decimal && t.Field(1).Name == "exp":
		return decimalImage
	case t == reflect.TypeFor[sync.Map]():
		return syncMapImage
	case t == reflect.TypeFor[clist.List]():
		return listImage
	case t == reflect.TypeFor[clist.Element]():
		return func(w *walker, v reflect.Value) *Image {
			return w.walkAny(v.Addr().Interface().(*clist.Element).Value)
		}
	case t == reflect.TypeFor[bytes.Buffer]():
		return bufferImage
	case t.PkgPath() == "unique" && strings.HasPrefix(t.Name(), "Handle["):
		return handleImage
	case t.PkgPath() == "sync/atomic":
		if _, ok := reflect.PointerTo(t).MethodByName("Load"); ok {
			return atomicImage
		}
	case t == reflect.TypeFor[sql.DB]():
		return recovering(sqliteImage)
	case t.Name() == "DB":
		return readerOf(library.OfMain(t.PkgPath()).Store)
	}
	return nil
}

// readerOf returns the function that reads the type DB of a library.Store, or nil.
func readerOf(store string) func(*walker, reflect.Value) *Image {
	switch store {
	case library.Bolt:
		return recovering(boltImage)
	case library.Badger:
		return recovering(badgerImage)
	case library.BuntDB:
		return recovering(buntImage)
	case library.LevelDB:
		return recovering(levelDBImage)
	case library.Pebble:
		return recovering(pebbleImage)
	}
	return nil
}

// timeImage captures an instant with its offset, and the name of a zone with rules. A time in time.Local reads as in
// UTC: time.Unix and time.Now give that zone also to programs that use only the instant. A program that does depend on
// the local offset is missed here.
func timeImage(_ *walker, v reflect.Value) *Image {
	at := *v.Addr().Convert(reflect.TypeFor[*time.Time]()).Interface().(*time.Time)
	if at.Location() == time.Local || at.Location().String() == "Local" {
		at = at.UTC()
	}

	text := at.Format(time.RFC3339Nano)
	if start, end := at.ZoneBounds(); !start.IsZero() || !end.IsZero() {
		text += " in " + at.Location().String()
	}
	return newScalar(text, at.IsZero())
}

// decimalImage captures a decimal of shopspring/decimal without its trailing zeros, which its encodings drop.
func decimalImage(_ *walker, v reflect.Value) *Image {
	value := accessible(v.Field(0)).Interface().(*big.Int)
	if value == nil || value.Sign() == 0 {
		return NewLeaf(Leaf, "0", true)
	}

	all := value.String()
	digits := strings.TrimRight(all, "0")
	exponent := v.Field(1).Int() + int64(len(all)-len(digits))
	text := fmt.Sprintf("%se%d", digits, exponent)
	if -20 <= exponent && exponent <= 20 {
		number, _ := new(big.Rat).SetString(text)
		text = number.FloatString(int(max(-exponent, 0)))
	}
	return NewLeaf(Leaf, text, false)
}

func syncMapImage(w *walker, v reflect.Value) *Image {
	var parts []mapEntry
	v.Addr().Interface().(*sync.Map).Range(func(key, value any) bool {
		k := reflect.ValueOf(key)
		if _, isText := key.(string); !isText {
			k = reflect.ValueOf(&key).Elem() // the key stays in an interface, so that its type is compared
		}
		parts = append(parts, w.newMapEntry(k, reflect.ValueOf(&value).Elem()))
		return true
	})
	return w.walkEntries(parts)
}

func listImage(w *walker, v reflect.Value) *Image {
	var parts []Part
	for e := v.Addr().Interface().(*clist.List).Front(); e != nil; e = e.Next() {
		parts = append(parts, Part{Image: w.walkAny(e.Value)})
	}
	return join(List, parts)
}

func bufferImage(w *walker, v reflect.Value) *Image {
	b := v.Addr().Interface().(*bytes.Buffer)
	return w.textImage(b.String(), b.Len() == 0)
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
