package history

import (
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/lockstep-raft/lockstep/pagetrie/sha256x2"
)

// field is a set of an Event's fields.
type field uint32

const (
	fRole field = 1 << iota
	fClass
	fOutcome
	fNode
	fPeer
	fSlot
	fClient
	fFault
	fOp
	fTerm
	fIndex
	fTo
	fRound
	fRan
	fSession
	fSequence
	fCount
	fRoot
	fDigest
	fText
	fCommand
	fCaller
	fData
)

// kindSpec gives a kind's name and its required (non-zero) and optional fields.
type kindSpec struct {
	word      string
	must, may field
}

// kindSpecs defines the format of each kind of event.
var kindSpecs = [...]kindSpec{
	FaultBegin:        {"fault-begin", fFault | fText, fNode},
	FaultEnd:          {"fault-end", fFault, fText | fNode | fCount},
	Healed:            {"healed", 0, fText},
	Ended:             {"ended", 0, fText},
	Mark:              {"mark", fText, fNode | fIndex | fRound | fTerm},
	Note:              {"note", fText, fNode | fIndex | fRound | fTerm | fFault},
	Started:           {"started", fNode, fTerm | fIndex | fTo | fRound | fRoot | fDigest | fText},
	Stopped:           {"stopped", fNode, fText},
	Crashed:           {"crashed", fNode, fFault | fText},
	Panicked:          {"panicked", fNode | fText, 0},
	Diverged:          {"diverged", fNode | fRound, fRoot | fText},
	Stuck:             {"stuck", fText, fNode | fPeer | fIndex | fCount},
	RoleChanged:       {"role", fNode | fRole, fTerm},
	Voted:             {"voted", fNode | fPeer | fTerm, 0},
	Appended:          {"appended", fNode | fIndex | fTerm, fDigest},
	Truncated:         {"truncated", fNode | fIndex | fTo, 0},
	Compacted:         {"compacted", fNode | fIndex | fTo, 0},
	Committed:         {"committed", fNode | fIndex | fTerm, fDigest},
	Applied:           {"applied", fNode | fIndex | fRound, fTerm | fRoot | fDigest},
	Executed:          {"executed", fNode | fRound, fIndex | fSlot | fRan | fSession | fSequence | fDigest | fText | fOp | fData},
	Published:         {"checkpoint", fNode | fIndex, fTerm | fRound | fRoot | fDigest | fCount | fText},
	CheckpointRefused: {"checkpoint-refused", fNode, fPeer | fIndex | fRound | fDigest | fText},
	CheckpointUnread:  {"checkpoint-unread", fNode | fIndex, fText},
	Damaged:           {"damaged", fNode, fFault | fIndex | fDigest | fText},
	InstallSent:       {"install-sent", fNode | fPeer | fIndex | fSequence, fTerm},
	InstallBegin:      {"install-begin", fNode | fIndex, fPeer | fTerm | fRound | fCount | fSequence},
	Installed:         {"installed", fNode | fIndex, fPeer | fTerm | fRound | fRoot | fDigest | fCount},
	InstallFailed:     {"install-failed", fNode, fPeer | fIndex | fRound | fText},
	Configured:        {"members", fText, fNode | fIndex | fTerm},
	Gauge:             {"gauge", fText, fNode | fCount},
	Audited:           {"audited", fRound | fText, fNode | fCount},
	Invoked:           {"invoked", fOp | fClass, fNode | fClient | fSession | fSequence | fText | fCommand | fCaller | fData},
	Returned:          {"returned", fOp | fOutcome, fNode | fClient | fIndex | fRound | fRan | fSession | fRoot | fDigest | fText | fCommand | fData},
	Judged:            {"judged", fOutcome | fText, fSlot | fRound | fCount},
	CommandEnded:      {"command", fOutcome | fText, fCount},
	CyclesCounted:     {"cycles", fNode | fRound | fText, 0},
	Followed:          {"followed", fNode | fPeer | fTerm, 0},
	BackupRefused:     {"backup-refused", fText, fFault | fIndex | fRound},
	WriteLost:         {"write-lost", fNode | fText, fFault},
	Inspected:         {"inspected", fOutcome | fText, fNode | fRound | fRoot},
	RolledBack:        {"rolled-back", fRound | fIndex, fFault | fOp | fRoot},
	Logged:            {"logged", 0, fClient | fText},
	Asserted:          {"asserted", fOutcome, fClient | fRound | fCount | fText},
	Modeled:           {"modeled", fOutcome, fClient | fOp | fRound | fSlot | fSession | fSequence | fCount | fText | fData},
	SyncChecked:       {"sync-checked", fOutcome, fNode | fIndex | fCount | fText},
	RuleChecked:       {"rule-checked", fOutcome, fNode | fCount | fText},
}

var (
	roleWords    = [...]string{Follower: "follower", Candidate: "candidate", Leader: "leader"}
	classWords   = [...]string{Update: "update", Query: "query", StaleQuery: "stale-query"}
	outcomeWords = [...]string{OK: "ok", Refused: "refused", Unknown: "unknown"}
)

// Kinds lists all kinds.
func Kinds() []Kind {
	var kinds []Kind
	for k := FaultBegin; int(k) < len(kindSpecs); k++ {
		kinds = append(kinds, k)
	}
	return kinds
}

// String returns the kind's name in a history.
func (k Kind) String() string {
	if int(k) < len(kindSpecs) && k > 0 {
		return kindSpecs[k].word
	}
	return fmt.Sprintf("kind(%d)", uint8(k))
}

// String returns the role's name in a history.
func (r Role) String() string { return word(roleWords[:], uint8(r), "role") }

// String returns the class's name in a history.
func (c Class) String() string { return word(classWords[:], uint8(c), "class") }

// String returns the outcome's name in a history.
func (o Outcome) String() string { return word(outcomeWords[:], uint8(o), "outcome") }

func word(words []string, n uint8, what string) string {
	if int(n) < len(words) && words[n] != "" {
		return words[n]
	}
	return fmt.Sprintf("%s(%d)", what, n)
}

// DigestOf returns the digest of some bytes. It is never 0.
func DigestOf(data []byte) Digest {
	sum := sha256x2.Sum(data)
	return max(Digest(binary.BigEndian.Uint64(sum[:])), 1)
}

// DigestOfParts returns the digest of kind, a and b concatenated; it is never 0. It is used for log entries (type,
// data, extensions) and for answers to clients (status, reply, text).
func DigestOfParts(kind byte, a, b []byte) Digest {
	if len(a)+len(b) >= largeInput {
		return recentDigests.digestOf(kind, a, b)
	}
	var text [1024]byte // avoids an allocation for most inputs
	return DigestOf(append(append(append(text[:0], kind), a...), b...))
}

// String returns the digest as 16 hexadecimal digits.
func (d Digest) String() string { return fmt.Sprintf("%016x", uint64(d)) }

// MarshalText encodes the digest as 16 hexadecimal digits.
func (d Digest) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText parses the output of MarshalText.
func (d *Digest) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 16, 64)
	if err != nil || len(text) != 16 {
		return fmt.Errorf("digest %.20q is not 16 hexadecimal digits", text)
	}
	*d = Digest(n)
	return nil
}
