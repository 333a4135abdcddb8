package gostate

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"reflect"
	"strconv"
	"strings"
)

// With Options.Familiar, some values read as their owner writes them. Their views keep their form, so that paths still
// lead into them, and a comparison still sees all that they hold.

// familiarText returns how v is commonly written, or "" if that is how its view reads anyway.
func (s *State) familiarText(v value) (text string) {
	// A later version of a library may have other fields.
	catchUnreadable(func() {
		switch t := v.t; {
		case t.kind >= reflect.Int && t.kind <= reflect.Uintptr:
			text = s.constantName(v)
		case t.kind == reflect.Array && t.size == uuidBytes:
			text = s.uuidText(v)
		case t.is("github.com/shopspring/decimal", "value", "exp"):
			text = s.decimalText(v)
		case t.pkg == "net/netip":
			text = s.netipText(v)
		}
	})
	return text
}

// constantName returns the name of the constant that an integer equals, or "".
func (s *State) constantName(v value) string {
	_, name, isDefined := strings.Cut(v.t.name, ".")
	if !isDefined || len(s.program.enums) == 0 {
		return ""
	}

	names := s.program.enums[importPath(s.packageOf(v.t))+"."+name]
	return printable(names[s.scalar(v)])
}

const uuidBytes = 16

// uuidText formats an array of 16 bytes whose type is a UUID. A type that is defined from one leaves no trace of it in
// the memory, so an ID with the version and variant of RFC 9562 counts too.
// Another kind of ID may so read as a UUID. Its bytes are compared all the same.
func (s *State) uuidText(v value) string {
	if s.elem(v.t).kind != reflect.Uint8 {
		return ""
	}

	b := s.bytes(v.at, uuidBytes)
	isVersioned := b[6]>>4 >= 1 && b[6]>>4 <= 8 && b[8]>>6 == 2
	if !strings.HasSuffix(v.t.name, "UUID") && !(strings.HasSuffix(v.t.name, "ID") && isVersioned) {
		return ""
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// maxExponent bounds the zeros that decimalText writes.
const maxExponent = 100

// decimalText formats a decimal of shopspring/decimal as its method String does.
func (s *State) decimalText(v value) string {
	number := s.pointee(s.mustField(v, "value", reflect.Pointer))
	if number.at == 0 {
		return "0"
	}
	digits, negative := strings.CutPrefix(s.bigInt(number), "-")
	exponent := int(int32(s.uint(s.mustField(v, "exp", reflect.Int32).at, 4)))

	switch {
	case !isInteger(digits) || exponent > maxExponent || exponent < -maxExponent:
		return ""
	case digits == "0":
		return digits
	case exponent >= 0:
		digits += strings.Repeat("0", exponent)
	default:
		digits = strings.Repeat("0", max(1-exponent-len(digits), 0)) + digits
		point := len(digits) + exponent
		digits = digits[:point] + strings.TrimRight("."+strings.TrimRight(digits[point:], "0"), ".")
	}

	if negative {
		return "-" + digits
	}
	return digits
}

// netipText formats a valid Addr, AddrPort or Prefix.
func (s *State) netipText(v value) string {
	if v.t.is("net/netip", "addr", "z") {
		if addr := s.netipAddr(v); addr.IsValid() {
			return printable(addr.String())
		}
		return ""
	}

	addr := s.netipAddr(s.mustField(v, "ip", reflect.Struct))
	switch {
	case !addr.IsValid():
		return ""
	case v.t.is("net/netip", "port"):
		port := s.uint(s.mustField(v, "port", reflect.Uint16).at, 2)
		return printable(netip.AddrPortFrom(addr, uint16(port)).String())
	}
	bits := int(s.uint(s.mustField(v, "bitsPlusOne", reflect.Uint8).at, 1)) - 1
	if bits < 0 {
		return ""
	}
	return printable(addr.String()) + "/" + strconv.Itoa(bits)
}

// maxZoneBytes bounds the zone of an IPv6 address.
const maxZoneBytes = 256

func (s *State) netipAddr(v value) netip.Addr {
	detail := s.pointee(s.mustField(s.mustField(v, "z", reflect.Struct), "value", reflect.Pointer))
	if detail.at == 0 {
		return netip.Addr{}
	}

	var b [16]byte
	number := s.mustField(v, "addr", reflect.Struct)
	binary.BigEndian.PutUint64(b[:8], s.word(s.mustField(number, "hi", reflect.Uint64).at))
	binary.BigEndian.PutUint64(b[8:], s.word(s.mustField(number, "lo", reflect.Uint64).at))
	if !s.isSet(detail, "isV6") {
		return netip.AddrFrom16(b).Unmap()
	}

	zone := s.mustField(detail, "zoneV6", reflect.String)
	length := s.word(zone.at + wordSize)
	if length > maxZoneBytes {
		return netip.Addr{}
	}
	return netip.AddrFrom16(b).WithZone(string(s.bytes(s.word(zone.at), length)))
}

// plainly calls do with Options.Familiar off.
func (s *State) plainly(do func()) {
	was := s.options.Familiar
	s.options.Familiar = false
	defer func() { s.options.Familiar = was }()
	do()
}

// keyTexts returns the two texts by which a path can name a key.
func (s *State) keyTexts(key value) (plain, familiar string) {
	s.plainly(func() {
		plain = s.inline(key, keyLimits)
		s.options.Familiar = true
		familiar = s.inline(key, keyLimits)
	})
	return plain, familiar
}
