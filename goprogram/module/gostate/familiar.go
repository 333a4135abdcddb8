package gostate

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"reflect"
	"strconv"
	"strings"
)

// With Options.Familiar, enums, UUIDs, decimals and network addresses are shown in their usual notation, such as 1.5
// for a decimal in place of its fields. This file makes those "familiar" texts. The views keep their form, so that
// paths still lead into them, and a comparison still sees all their fields.

// familiarText returns how v is commonly written, or "" if that is how its view reads anyway.
func (sf *scalarFormatter) familiarText(v value) (text string) {
	// A later version of a library may have other fields.
	catchUnreadable(func() {
		switch t := v.t; {
		case t.kind >= reflect.Int && t.kind <= reflect.Uintptr:
			text = sf.constantName(v)
		case t.kind == reflect.Array && t.size == uuidBytes:
			text = sf.uuidText(v)
		case t.is("github.com/shopspring/decimal", "value", "exp"):
			text = sf.decimalText(v)
		case t.pkg == "net/netip":
			text = sf.netipText(v)
		}
	})
	return text
}

// constantName returns the name of the constant that an integer equals, or "".
func (sf *scalarFormatter) constantName(v value) string {
	_, name, isDefined := strings.Cut(v.t.name, ".")
	if !isDefined || len(sf.enums) == 0 {
		return ""
	}

	names := sf.enums[importPath(sf.types.packageOf(v.t))+"."+name]
	return printable(names[sf.scalar(v)])
}

const uuidBytes = 16

// uuidText formats an array of 16 bytes whose type is a UUID. After "type OrderID uuid.UUID", the memory has no trace
// of the name UUID, so a type named like an ID counts too if the value has the version and variant of RFC 9562.
// Another kind of ID may then be shown as a UUID, which does not affect comparisons.
func (sf *scalarFormatter) uuidText(v value) string {
	if sf.types.elem(v.t).kind != reflect.Uint8 {
		return ""
	}

	b := sf.mem.bytes(v.at, uuidBytes)
	isVersioned := b[6]>>4 >= 1 && b[6]>>4 <= 8 && b[8]>>6 == 2
	if !strings.HasSuffix(v.t.name, "UUID") && !(strings.HasSuffix(v.t.name, "ID") && isVersioned) {
		return ""
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// maxExponent bounds the zeros that decimalText writes.
const maxExponent = 100

// decimalText formats a decimal of shopspring/decimal as its method String does.
func (sf *scalarFormatter) decimalText(v value) string {
	number := sf.types.pointee(sf.types.mustField(v, "value", reflect.Pointer))
	if number.at == 0 {
		return "0"
	}
	digits, negative := strings.CutPrefix(sf.bigInt(number), "-")
	exponent := int(int32(sf.mem.uint(sf.types.mustField(v, "exp", reflect.Int32).at, 4)))

	switch {
	case !isInteger(digits) || exponent > maxExponent || exponent < -maxExponent:
		return ""
	case digits == "0":
		return digits
	case exponent >= 0:
		digits += strings.Repeat("0", exponent)
	default:
		// Leading zeros put a digit before the point, and trailing zeros after it are dropped.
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
func (sf *scalarFormatter) netipText(v value) string {
	if v.t.is("net/netip", "addr", "z") {
		if addr := sf.netipAddr(v); addr.IsValid() {
			return printable(addr.String())
		}
		return ""
	}

	addr := sf.netipAddr(sf.types.mustField(v, "ip", reflect.Struct))
	switch {
	case !addr.IsValid():
		return ""
	case v.t.is("net/netip", "port"):
		port := sf.mem.uint(sf.types.mustField(v, "port", reflect.Uint16).at, 2)
		return printable(netip.AddrPortFrom(addr, uint16(port)).String())
	}
	bits := int(sf.mem.uint(sf.types.mustField(v, "bitsPlusOne", reflect.Uint8).at, 1)) - 1
	if bits < 0 {
		return ""
	}
	return printable(addr.String()) + "/" + strconv.Itoa(bits)
}

// maxZoneBytes bounds the zone of an IPv6 address.
const maxZoneBytes = 256

// netipAddr rebuilds a netip.Addr from its fields. It returns the invalid zero Addr if the zone is too long.
func (sf *scalarFormatter) netipAddr(v value) netip.Addr {
	detail := sf.types.pointee(sf.types.mustField(sf.types.mustField(v, "z", reflect.Struct), "value", reflect.Pointer))
	if detail.at == 0 {
		return netip.Addr{}
	}

	var b [16]byte
	number := sf.types.mustField(v, "addr", reflect.Struct)
	binary.BigEndian.PutUint64(b[:8], sf.mem.word(sf.types.mustField(number, "hi", reflect.Uint64).at))
	binary.BigEndian.PutUint64(b[8:], sf.mem.word(sf.types.mustField(number, "lo", reflect.Uint64).at))
	if !sf.types.isSet(detail, "isV6") {
		return netip.AddrFrom16(b).Unmap()
	}

	zone := sf.types.mustField(detail, "zoneV6", reflect.String)
	length := sf.mem.word(zone.at + wordSize)
	if length > maxZoneBytes {
		return netip.Addr{}
	}
	return netip.AddrFrom16(b).WithZone(string(sf.mem.bytes(sf.mem.word(zone.at), length)))
}

// withoutFamiliar calls do with Options.Familiar off.
func (vw *viewer) withoutFamiliar(do func()) {
	was := vw.familiar
	vw.familiar = false
	defer func() { vw.familiar = was }()
	do()
}

// keyTexts returns the two texts by which a path can name a key: without and with Options.Familiar.
func (fm *formatter) keyTexts(key value) (plain, familiar string) {
	fm.views.withoutFamiliar(func() {
		plain = fm.inline(key, keyLimits)
		fm.views.familiar = true
		familiar = fm.inline(key, keyLimits)
	})
	return plain, familiar
}
