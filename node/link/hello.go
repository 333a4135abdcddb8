package link

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Holding describes the data on a replica's disk.
type Holding uint8

const (
	// HoldsNothing means that the data directory is new.
	HoldsNothing Holding = 0
	// HoldsMembers means that the log has the initial membership, but no rounds.
	HoldsMembers Holding = 1
	// HoldsRounds means that the log or a checkpoint has rounds.
	HoldsRounds Holding = 2
	// LostRounds means that the log was quarantined: the replica belonged to a cluster with rounds.
	LostRounds Holding = 3

	lastHolding = LostRounds
)

// maxMembers limits the member names in a Hello.
const maxMembers = 64

// OldestRules is the rule set that a peer's program must know: that of release 0.11.0.
const OldestRules = 9

// Hello is a replica's description of itself in a handshake:
//
//	size  field
//	1+n   cluster
//	1+n   from, its node ID
//	1     holding
//	1     1 if the identity is settled, 0 if not
//	16    identity
//	8     newest rule set that the program knows, little-endian
//	1+n   engine
//	1     number of members
//	1+n   each member's node ID, ascending
type Hello struct {
	Cluster, From string
	Holding       Holding
	// Identity is the cluster identity. Settled reports that it is final. Until then, it comes from a bootstrap entry
	// that may not be committed.
	Identity Identity
	Settled  bool
	Rules    uint64
	Engine   string
	// Members are the IDs of the initial members, as far as the replica knows, in ascending order.
	Members []string
}

// Provisional reports whether the replica was restored from a backup, and its cluster's new identity is not known to be
// committed yet.
func (h *Hello) Provisional() bool { return !h.Settled && h.Identity.Known() && h.Identity[0]&1 == 0 }

func (h *Hello) append(out []byte) []byte {
	out = append(appendText(appendText(out, h.Cluster), h.From), byte(h.Holding), 0)
	if h.Settled {
		out[len(out)-1] = 1
	}
	out = binary.LittleEndian.AppendUint64(append(out, h.Identity[:]...), h.Rules)
	out = append(appendText(out, h.Engine), byte(len(h.Members)))
	for _, id := range h.Members {
		out = appendText(out, id)
	}
	return out
}

func (h *Hello) read(r io.Reader) (err error) {
	if h.Cluster, err = readID(r); err != nil {
		return err
	}
	if h.From, err = readID(r); err != nil {
		return err
	}
	var fixed [2 + len(h.Identity) + 8]byte
	if _, err := io.ReadFull(r, fixed[:]); err != nil {
		return err
	}
	h.Holding, h.Settled, h.Identity = Holding(fixed[0]), fixed[1] == 1, Identity(fixed[2:])
	h.Rules = binary.LittleEndian.Uint64(fixed[2+len(h.Identity):])
	if h.Holding > lastHolding || fixed[1] > 1 || h.Settled && !h.Identity.Known() {
		return fmt.Errorf("holding %d, identity %x, settled %d", fixed[0], h.Identity[:], fixed[1])
	}
	if h.Engine, err = readText(r); err != nil {
		return err
	}
	return h.readMembers(r)
}

func (h *Hello) readMembers(r io.Reader) error {
	var count [1]byte
	if _, err := io.ReadFull(r, count[:]); err != nil {
		return err
	}
	if count[0] == 0 || count[0] > maxMembers {
		return fmt.Errorf("%d members, 1 to %d are possible", count[0], maxMembers)
	}
	for range count[0] {
		id, err := readID(r)
		if err != nil {
			return err
		}
		if n := len(h.Members); n > 0 && h.Members[n-1] >= id {
			return errors.New("the members are not in order")
		}
		h.Members = append(h.Members, id)
	}
	return nil
}

func readID(r io.Reader) (string, error) {
	id, err := readText(r)
	if err != nil {
		return "", err
	}
	return id, ValidateID(id)
}

// mismatch returns the reason why two replicas cannot be in one cluster, or "" if they can. It is symmetric.
func (h *Hello) mismatch(other *Hello) string {
	if h.From > other.From {
		h, other = other, h
	}
	switch {
	case h.Cluster != other.Cluster:
		return fmt.Sprintf("node %s belongs to cluster %q, node %s to cluster %q: start both with the same "+
			"--cluster-id, or correct the addresses",
			h.From, h.Cluster, other.From, other.Cluster)
	case h.Rules < OldestRules:
		return h.tooOld()
	case other.Rules < OldestRules:
		return other.tooOld()
	case !slices.Equal(h.Members, other.Members) && !(h.Settled && other.Settled && h.Identity == other.Identity):
		return fmt.Sprintf(
			"node %s is configured with the members %s, node %s with %s: start both with the same --peer names",
			h.From, strings.Join(h.Members, ", "), other.From, strings.Join(other.Members, ", "))
	case h.Engine != other.Engine:
		return fmt.Sprintf("node %s runs %s, node %s runs %s, and their results may differ: "+
			"start both with the same program (cluster version)",
			h.From, h.Engine, other.From, other.Engine)
	case h.Settled && other.Settled && h.Identity != other.Identity:
		return fmt.Sprintf("node %s and node %s hold two clusters of the name %q, with the identities %s and %s: "+
			"neither changes the other's data",
			h.From, other.From, h.Cluster, h.Identity, other.Identity)
	case h.OtherOrigin(other), other.OtherOrigin(h):
		return fmt.Sprintf("node %s and node %s hold two clusters of the name %q, which were not restored from "+
			"the same state: neither changes the other's data", h.From, other.From, h.Cluster)
	case h.older(other), other.older(h):
		return fmt.Sprintf("node %s and node %s hold two clusters of the name %q, which began apart: "+
			"neither changes the other's data", h.From, other.From, h.Cluster)
	}
	return ""
}

// tooOld returns the reason to refuse a replica whose program lacks OldestRules.
func (h *Hello) tooOld() string {
	return fmt.Sprintf("node %s runs a release before 0.11.0, and lacks rule set %d: stop all replicas and start them "+
		"with the same program, or upgrade them to 0.11.0 first", h.From, OldestRules)
}

// OtherOrigin reports whether h is a freshly restored replica (see Provisional), and other has data that does not come
// from the same restore. The two then belong to different clusters.
func (h *Hello) OtherOrigin(other *Hello) bool {
	hasData := other.Settled || other.Holding == HoldsRounds || other.Provisional()
	return h.Provisional() && hasData && h.Identity.Origin() != other.Identity.Origin()
}

// older reports whether h has rounds but no cluster identity, as data from before identities existed does, while
// other's cluster has had an identity since its bootstrap. The two then belong to different clusters.
func (h *Hello) older(other *Hello) bool {
	return h.Holding == HoldsRounds && !h.Identity.Known() && other.Settled && other.Identity.Began()
}

// behind reports whether the replica described by h must refuse, for now, connections that other dials. That is so if
// h's cluster identity is final and other's log does not have that identity yet, or if h.apart(other) is true. Such a
// peer cannot be the leader of this cluster, and might be that of another. The leader brings it up to date over
// connections that the leader dials.
func (h *Hello) behind(other *Hello) bool {
	if other.Provisional() {
		return h.Settled && h.Identity.Provisional() != other.Identity
	}
	return h.Settled && h.Identity != other.Identity || h.apart(other)
}

// apart reports whether h is a freshly restored replica (see Provisional) and other is not from the same restore, such
// as a new, empty replica. They exchange no Raft messages until h's identity is final. Otherwise the new replica would
// take the old cluster's identity from h's checkpoint.
func (h *Hello) apart(other *Hello) bool {
	return h.Provisional() && h.Identity.Origin() != other.Identity.Origin()
}
