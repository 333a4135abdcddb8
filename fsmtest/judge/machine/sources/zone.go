package sources

import (
	"encoding/binary"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

var (
	zoneSite = protocol.Site{Source: protocol.TimeZone}

	// hostZone is the initial value of time.Local, or nil if the program has replaced that before Configure.
	hostZone *time.Location
	// zones has the local zone of each variant, and currentZone is the variant in use.
	zones       []*time.Location
	currentZone int
)

func initZones() {
	// A program that has chosen a zone has the same on each host. Package time's own zones are its two variables.
	if time.Local == nil || time.Local == time.UTC || hooks.isOnHeap(time.Local) {
		return
	}
	hostZone = time.Local
	zones = []*time.Location{localZone("UTC", 0), localZone("EAST", 13*3600+1800), localZone("WEST", -11*3600-1800)}

	_ = hostZone.String() // loads the host's zone, which would otherwise overwrite ours later
	*hostZone = *zones[0]
}

// setZone changes the contents of the local zone, not the pointer time.Local. So a time that a machine keeps is in the
// local zone in all variants, and has the original offset again after the call.
//
// Other goroutines may be reading the zone. All variants differ only in pointers, so any mixture of two is valid.
func setZone(variant int) {
	if hostZone != nil && variant != currentZone {
		*hostZone = *zones[variant]
		currentZone = variant
	}
}

// localZone returns a zone called Local with one offset, in seconds. time.FixedZone would call it by its abbreviation.
func localZone(abbreviation string, offset int32) *time.Location {
	// A file in the format of RFC 8536, version 1, whose counts are 0 but for one type of time and its abbreviation.
	data := append([]byte("TZif"), make([]byte, 32)...)
	data = binary.BigEndian.AppendUint32(data, 1)
	data = binary.BigEndian.AppendUint32(data, uint32(len(abbreviation)+1))
	data = binary.BigEndian.AppendUint32(data, uint32(offset))
	data = append(data, "\x00\x00"+abbreviation+"\x00"...)

	zone, err := time.LoadLocationFromTZData("Local", data)
	if err != nil {
		panic(err)
	}
	return zone
}
