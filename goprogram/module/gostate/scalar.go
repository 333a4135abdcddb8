package gostate

import (
	"encoding/hex"
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// scalarFormatter formats the values that have no items to show: numbers, strings, times and the like (also in
// familiar.go).
type scalarFormatter struct {
	mem   *reader
	types *typeReader
	// enums has the names of the program's constants.
	enums hints.Enums
	// day is Options.Day of the running operation.
	day time.Time
}

// scalar formats a bool or a number as Go would. A time.Duration has its unit.
func (sf *scalarFormatter) scalar(v value) string {
	size := v.t.size
	switch kind := v.t.kind; {
	case kind == reflect.Bool:
		return strconv.FormatBool(sf.mem.uint(v.at, 1) != 0)
	case v.t.name == "time.Duration" && sf.types.packageOf(v.t) == "time":
		return time.Duration(sf.mem.word(v.at)).String()
	case kind <= reflect.Int64:
		// The two shifts extend the sign.
		unused := 64 - 8*size
		return strconv.FormatInt(int64(sf.mem.uint(v.at, size)<<unused)>>unused, 10)
	case kind <= reflect.Uintptr:
		return strconv.FormatUint(sf.mem.uint(v.at, size), 10)
	case kind <= reflect.Float64:
		return strconv.FormatFloat(sf.mem.float(v.at, size), 'g', -1, int(8*size))
	}
	half := size / 2
	return strconv.FormatComplex(complex(sf.mem.float(v.at, half), sf.mem.float(v.at+half, half)), 'g', -1, int(8*size))
}

// stringText formats at most limit bytes of a string, from the byte at from on. shown is their number.
func (sf *scalarFormatter) stringText(w view, from, limit uint64) (text string, shown uint64) {
	from = min(from, w.length)
	b := sf.mem.bytes(w.data+from, min(w.length-from, limit))

	// A cut within a character would show bytes that look invalid.
	whole := b
	if isCut := uint64(len(b)) < w.length-from; isCut {
		for i := 1; i < utf8.UTFMax && len(whole) > 1 && !utf8.Valid(whole); i++ {
			whole = whole[:len(whole)-1]
		}
	}
	if utf8.Valid(whole) {
		b = whole
	}

	isControl := func(r rune) bool { return !unicode.IsPrint(r) && !unicode.IsSpace(r) }
	if w.isBytes && (!utf8.Valid(b) || strings.ContainsFunc(string(b), isControl)) {
		return "0x" + hex.EncodeToString(b), uint64(len(b))
	}
	return strconv.Quote(string(b)), uint64(len(b))
}

// summary describes bytes that are too many to show, so that different ones read differently.
func (sf *scalarFormatter) summary(at, n uint64) string {
	sum := sf.mem.digest(at, n)
	return fmt.Sprintf("%d bytes, hash %x", n, sum[:8])
}

// lockText returns "held" for a lock or a sync.WaitGroup that would block, and otherwise "".
func (sf *scalarFormatter) lockText(v value) string {
	held := false
	switch t := v.t; {
	case t.is("sync", "mu"):
		held = sf.mem.uint(sf.types.mustField(v, "mu", reflect.Struct).at, 4)&1 != 0
	case t.is("sync", "w", "readerCount"):
		held = sf.types.isSet(v, "readerCount")
	case t.is("sync", "state", "sema"): // the upper half is a WaitGroup's counter
		held = sf.mem.word(sf.types.mustField(v, "state", reflect.Struct).at)>>32 != 0
	}
	if held {
		return "held"
	}
	return ""
}

// timeText formats a time.Time as the instant in UTC. Its monotonic reading is left out.
func (sf *scalarFormatter) timeText(v value) string {
	const (
		hasMonotonic       = 1 << 63
		nanosecondBits     = 30
		year1885, year1970 = 59453308800, 62135596800 // in seconds since the year 1
	)
	wall := sf.mem.word(sf.types.mustField(v, "wall", reflect.Uint64).at)
	seconds := int64(sf.mem.word(sf.types.mustField(v, "ext", reflect.Int64).at))
	if wall&hasMonotonic != 0 {
		seconds = year1885 + int64(wall&^hasMonotonic>>nanosecondBits)
	}
	t := time.Unix(seconds-year1970, int64(wall&(1<<nanosecondBits-1))).UTC()

	day := sf.day.UTC()
	switch {
	case t.IsZero():
		return "time.Time{}"
	case !day.IsZero() && t.Year() == day.Year() && t.YearDay() == day.YearDay():
		return t.Format("15:04:05.999999999")
	}
	return t.Format(time.RFC3339Nano)
}

// maxDecimalWords bounds the big.Int that is converted to decimal, which takes more than linear time.
const maxDecimalWords = 64

// bigInt formats a big.Int in decimal, or as its size and hash if it is very large.
func (sf *scalarFormatter) bigInt(v value) string {
	abs := sf.types.mustField(v, "abs", reflect.Slice)
	data, words := sf.mem.word(abs.at), sf.mem.word(abs.at+wordSize)
	sf.mem.check(data, words, wordSize)
	sign := ""
	if sf.mem.uint(sf.types.mustField(v, "neg", reflect.Bool).at, 1) != 0 {
		sign = "-"
	}
	if words > maxDecimalWords {
		return sign + "<number of " + sf.summary(data, words*wordSize) + ">"
	}

	// The magnitude is little-endian, and SetBytes takes big-endian bytes.
	digits := sf.mem.bytes(data, words*wordSize)
	slices.Reverse(digits)
	return sign + new(big.Int).SetBytes(digits).String()
}

func (sf *scalarFormatter) bigRat(v value) string {
	numerator := sf.bigInt(sf.types.mustField(v, "a", reflect.Struct))
	denominator := sf.bigInt(sf.types.mustField(v, "b", reflect.Struct))
	if denominator == "0" { // the zero value means 1
		denominator = "1"
	}
	return numerator + "/" + denominator
}
