package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node/internal/httpapi"
	"github.com/lockstep-raft/lockstep/node/internal/mapping"
	"github.com/lockstep-raft/lockstep/node/internal/membership"
	"github.com/lockstep-raft/lockstep/node/internal/propose"
	"github.com/lockstep-raft/lockstep/node/internal/raftconfig"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/node/logstore"
)

// Config configures a node. The zero value of an optional field selects the documented default. No field changes the
// result of applying a log entry, so replicas with different settings still reach the same state.
type Config struct {
	// ID is this node's name; it must be one of Peers. Required.
	ID string
	// ClusterID names the cluster. A node refuses the data directories and connections of other clusters. It has the
	// syntax of Peer.ID. Required.
	ClusterID string
	// DataDir is the directory for all persistent data. It is created if it is missing, and closed to other users.
	// Required.
	DataDir string
	// LogStore is the store of a new log: "bolt" for raft-boltdb, or "wal"; "" is "bolt".
	// An existing log keeps its store.
	LogStore string

	// RaftAddr and HTTPAddr are the host:port to listen on; "" takes them from Peers. An HTTPAddr without a host
	// listens on loopback only.
	RaftAddr string
	HTTPAddr string
	// Peers are the 1 to 9 initial members, including this node, and must be the same on every node. After a
	// membership change the stored members take precedence, and a new node needs to list only itself and one member.
	// Required.
	Peers []Peer

	// Tracker selects how dirty pages are found; "" is memstore.TrackerAuto, which picks the fastest available.
	Tracker memstore.Tracker
	// OptLevel is the Wasm compiler's optimization level; "" is canister.OptTiered.
	OptLevel canister.OptLevel
	// ModuleCache is the directory of compiled modules; "" puts it in DataDir. Replicas on one host may share it, and
	// then compile each module once. It holds executable code, so it must not be writable by others.
	ModuleCache string
	// Workers bounds the canisters that run concurrently in a round; 0 means one for each CPU. 0 to 1024.
	Workers int

	// CheckpointEvery is the number of applied rounds after which a checkpoint is taken; 0 means 1024.
	CheckpointEvery uint64
	// CheckpointByBytes makes the node also take a checkpoint once the rounds applied since the last one add up to the
	// size of that checkpoint, or to 32 MiB if that is more. It is turned on if CheckpointEvery is 0.
	CheckpointByBytes bool
	// LogBytes, if not 0, replaces the size of the newest checkpoint and the 32 MiB in the rules of CheckpointByBytes
	// and TrailingLogs.
	LogBytes uint64
	// CheckpointsKept is the number of checkpoints to retain; 0 means 2. 2 to 64. The log is kept back to the oldest,
	// so corruption of a newer one loses nothing. A mapping may add one. Package snapshot documents the disk usage.
	CheckpointsKept int
	// TrailingLogs is the number of entries that log compaction retains. A follower that lags by less catches up from
	// the log instead of a checkpoint. 1 to 1<<32. 0 means 10240, or fewer if they would exceed both 32 MiB and the
	// size of the newest checkpoint.
	TrailingLogs uint64
	// trailingUnset records that TrailingLogs was 0.
	trailingUnset bool

	// MapState says whether a quiet state is mapped from its checkpoint, which frees its copies in memory: "on", "off"
	// or "auto"; "" is "auto". That maps only a state with a memory over 128 MiB, in a cluster of three or more voters,
	// and needs DataDir. A restored state is always mapped.
	MapState string
	// MapBytes, if not 0, is the size above which a memory causes the mapping of the state.
	MapBytes uint64
	// MapQuiet is the least time for which the state must be quiet; 0 means 6 s. 3 ms to 1 h.
	MapQuiet time.Duration

	// RoundMessages bounds the messages of one round; 0 means 4096. 1 to fsm.MaxRoundMessages.
	RoundMessages int
	// RoundBytes bounds the bytes of one round's messages; 0 means 1 MiB. 1 to fsm.MaxRoundBytes. One larger message
	// makes a round of its own.
	RoundBytes int
	// CheckpointBytes bounds the size of a checkpoint received from a leader; 0 means 64 GiB. 1 MiB to 1 TiB. A
	// transfer uses up to three times as much disk space, and a hundredth of the checkpoint's size in memory.
	CheckpointBytes int64
	// RoundsInFlight bounds the rounds that the leader has proposed and that are not applied; 0 means 1. 1 to 64.
	// More rounds are smaller and cost more syncs, but hide the delay between distant replicas.
	RoundsInFlight int
	// AppendEntries bounds the log entries of one message to a follower, and with it the batch that the state machine
	// is given at a time; 0 means 32. 1 to 1024.
	AppendEntries int
	// QueueMessages bounds the messages that wait for a round; 0 means 16384. 1 to 1<<20. More are refused.
	QueueMessages int
	// QueueBytes bounds the total size of the messages that wait for a round; 0 means 128 MiB. At least
	// fsm.MaxRoundBytes.
	QueueBytes int

	// ElectionTimeout is how long a follower waits for its leader before it stands for election; 0 means 1 s. 20 ms to
	// 1 min. A leader that hears no majority for as long steps down.
	ElectionTimeout time.Duration
	// AllowHosts lists host names, without ports, that requests may use in addition to IP addresses, localhost and
	// the hosts of Peers. Other names are refused to prevent DNS rebinding.
	AllowHosts []string
	// AllowOrigins lists origins, such as http://localhost:5173, whose web pages may call canisters over the Internet
	// Computer's HTTP interface. Pages that canisters serve need no entry.
	AllowOrigins []string
	// CertsDir is a directory with ca.crt, tls.crt and tls.key, as `cluster certs` creates it. Both ports then
	// require TLS 1.3; "" disables TLS.
	CertsDir string
	// TokensFile lists the accepted client tokens; "" gives every client full access. It requires CertsDir. A running
	// node reloads the tokens and the certificates when their files change.
	TokensFile string
	// Expose accepts ports that other machines can reach without protection: a Raft port without CertsDir, and a client
	// port without both CertsDir and TokensFile. Anyone who reaches such a port can read and change the state.
	Expose bool

	// AllowOutcalls lists the host:port that canisters may reach with HTTP outcalls; by default there is none. Give all
	// members the same list.
	AllowOutcalls []string
	// OutcallAnswers, if not nil, is the content of a file of canned responses. Canisters' HTTP outcalls are then
	// answered from it, and nothing is sent (docs/internet-computer/outcalls.md). It cannot be combined with
	// AllowOutcalls.
	OutcallAnswers []byte

	// Periodic makes the node, while it leads, call the methods under //lockstep:every. Without it, a program changes
	// only through its clients and its own timers. Give all members the same value.
	Periodic bool

	// RequestTimeout bounds a request that sets no timeout itself; 0 means 30 s. 1 ms to 1 h.
	RequestTimeout time.Duration
	// StopGrace is how long Stop waits for a running message before it returns an *UnfinishedError; 0 means 30 s, which
	// is also the maximum. The data folder then stays open, so use a short time only in a process that exits after
	// Stop.
	StopGrace time.Duration
	// PeerTimeout bounds one exchange between replicas: the dial, the handshake and one request; 0 means 10 s. 10 ms to
	// 1 h. A checkpoint transfer may take longer, but fails if it makes no progress for this long.
	PeerTimeout time.Duration

	// Logger receives the node's log; nil discards it.
	Logger *slog.Logger

	// Sockets replaces TCP on both ports, for example by a network in memory; nil means TCP. It cannot be combined with
	// CertsDir.
	Sockets Sockets

	// Timeline, if not nil, serves GET /timeline: a self-contained page that the dashboard shows in a frame. Requests
	// reach it after the client port's checks.
	Timeline http.Handler

	// Wrap holds optional middleware for the stores and the state machine.
	Wrap Wrap
}

// Sockets opens the connections of a node. Addresses are host:port. Any goroutine may call the methods.
type Sockets interface {
	// Listen may be called again for an address once its listener is closed.
	Listen(address string) (net.Listener, error)
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// Wrap holds middleware for injecting faults and checks. Each function may be nil. The node's own error handling
// (package raftguard) wraps the middleware, so an injected fault looks like a real one.
type Wrap struct {
	// Logs wraps the log store. It must not modify a leader's entries, which are sent while they are being stored.
	Logs func(raft.LogStore) raft.LogStore
	// Stable wraps the store of the term and the vote.
	Stable func(raft.StableStore) raft.StableStore
	// Machine wraps the state machine each time it is opened.
	Machine func(Machine) Machine
	// Tracking wraps the dirty-page tracker.
	Tracking func(memstore.Tracking) memstore.Tracking
	// RaftAddr maps the address of a peer's Raft port to the address to dial, such as that of a proxy. It also applies
	// to the addresses that a membership change has stored.
	RaftAddr func(address string) string
	// Configure may change the caches and thresholds in a component's configuration, each time before the component
	// is opened. config is a *raftguard.Config, and with Start also an *fsm.Config, a *snapshot.Config or a
	// *canister.EngineConfig.
	Configure func(config any)
}

// configured returns a component's configuration after Wrap.Configure has seen it.
func configured[C any](w *Wrap, config C) C {
	if w.Configure != nil {
		w.Configure(&config)
	}
	return config
}

// Limits that the configuration cannot change.
const (
	maxPeers           = raftconfig.MaxMembers
	defaultEvery       = 1024
	defaultKept        = 2
	defaultTrailing    = 10240
	defaultAppend      = 32
	commitTimeoutShare = 20
	// messageBytes bounds one request from a peer: the largest entry, plus framing and read-ahead.
	messageBytes = fsm.MaxRoundBytes + 1<<20
)

// WithDefaults returns a copy of c with the defaults filled in.
func (c Config) WithDefaults() Config {
	orInt := func(v *int, d int) {
		if *v == 0 {
			*v = d
		}
	}
	orTime := func(v *time.Duration, d time.Duration) {
		if *v == 0 {
			*v = d
		}
	}
	if c.Tracker == "" || c.Tracker == memstore.TrackerAuto {
		c.Tracker = memstore.Fastest()
	}
	if c.OptLevel == "" {
		c.OptLevel = canister.OptTiered
	}
	if c.LogStore == "" {
		c.LogStore = string(logstore.Bolt)
	}
	orInt(&c.CheckpointsKept, defaultKept)
	orInt(&c.RoundMessages, 4096)
	orInt(&c.RoundBytes, 1<<20)
	orInt(&c.RoundsInFlight, 1)
	orInt(&c.AppendEntries, defaultAppend)
	orInt(&c.QueueMessages, 16384)
	orInt(&c.QueueBytes, 128<<20)
	if c.CheckpointBytes == 0 {
		c.CheckpointBytes = 64 << 30
	}
	orTime(&c.ElectionTimeout, time.Second)
	orTime(&c.RequestTimeout, 30*time.Second)
	orTime(&c.PeerTimeout, 10*time.Second)
	if c.CheckpointEvery == 0 {
		c.CheckpointEvery, c.CheckpointByBytes = defaultEvery, true
	}
	if c.TrailingLogs == 0 {
		c.TrailingLogs, c.trailingUnset = defaultTrailing, true
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if self, ok := c.initialPeers().Peer(c.ID); ok {
		if c.RaftAddr == "" {
			c.RaftAddr = self.Raft
		}
		if c.HTTPAddr == "" {
			c.HTTPAddr = self.HTTP
		}
	}
	return c
}

// Validate reports all problems of the configuration in one error. Call WithDefaults first. It may look up the
// host names in RaftAddr and HTTPAddr.
func (c *Config) Validate() error {
	errs := problems{}
	if c.DataDir == "" {
		errs.add("DataDir is empty: name the folder for this node's data")
	}
	if err := logstore.Kind(c.LogStore).Validate(); err != nil && c.LogStore != "" {
		errs.add("LogStore: %w", err)
	}
	c.validateReplica(&errs)
	c.validateAddresses(&errs)
	c.validateExposure(&errs)
	if c.TokensFile != "" && c.CertsDir == "" {
		errs.add("TokensFile (--tokens) needs CertsDir (--certs): without TLS others could read a token on its way")
	}
	if c.Sockets != nil && c.CertsDir != "" {
		errs.add("Sockets and CertsDir exclude each other: TLS needs TCP")
	}
	return errors.Join(errs...)
}

// validateReplica adds to errs the problems in the fields that both Start and StartOn use.
func (c *Config) validateReplica(errs *problems) {
	c.validateOutcalls(errs)
	errs.name("ID", c.ID)
	errs.name("ClusterID", c.ClusterID)
	errs.number("Workers", int64(c.Workers), 0, 1024)
	errs.number("CheckpointsKept", int64(c.CheckpointsKept), 2, 64)
	errs.number("RoundMessages", int64(c.RoundMessages), 1, fsm.MaxRoundMessages)
	errs.number("RoundBytes", int64(c.RoundBytes), 1, fsm.MaxRoundBytes)
	errs.number("RoundsInFlight", int64(c.RoundsInFlight), 1, 64)
	errs.number("AppendEntries", int64(c.AppendEntries), 1, 1024)
	errs.number("QueueMessages", int64(c.QueueMessages), 1, 1<<20)
	errs.number("CheckpointBytes", c.CheckpointBytes, 1<<20, 1<<40)
	errs.number("QueueBytes", int64(c.QueueBytes), fsm.MaxRoundBytes, 1<<40)
	if c.TrailingLogs > 1<<32 {
		errs.add("TrailingLogs is %d, must be 1 to %d", c.TrailingLogs, uint64(1)<<32)
	}
	if !slices.Contains([]string{"", "auto", "on", "off"}, c.MapState) {
		errs.add("MapState (--map-state) is %q, must be auto, on or off", c.MapState)
	}
	errs.duration("MapQuiet", cmp.Or(c.MapQuiet, mapping.DefaultQuiet), 3*time.Millisecond, time.Hour)
	errs.duration("ElectionTimeout", c.ElectionTimeout, 20*time.Millisecond, time.Minute)
	errs.duration("RequestTimeout", c.RequestTimeout, time.Millisecond, time.Hour)
	errs.duration("StopGrace", c.StopGrace, 0, 30*time.Second)
	errs.duration("PeerTimeout", c.PeerTimeout, 10*time.Millisecond, time.Hour)
	if c.Tracker != "" {
		if _, err := memstore.ParseTracker(string(c.Tracker)); err != nil {
			errs.add("Tracker: %v", err)
		}
	}
	if err := (canister.EngineConfig{OptLevel: c.OptLevel}).Validate(); err != nil {
		*errs = append(*errs, err)
	}
	errs.number("Peers: their number", int64(len(c.Peers)), 1, maxPeers)
	if _, ok := c.initialPeers().Peer(c.ID); !ok {
		errs.add("ID %q is not one of the Peers", c.ID)
	}
	for i, p := range c.Peers {
		errs.name(fmt.Sprintf("Peers[%d].ID", i), p.ID)
	}
}

func (c *Config) validateAddresses(errs *problems) {
	owner := map[string]string{}
	claim := func(what, value, id string) {
		if other, taken := owner[value]; taken && value != "" {
			errs.add("Peers: %s %s of %s is also %s's", what, value, id, other)
		}
		owner[value] = id
	}
	for i, p := range c.Peers {
		claim("ID", p.ID, p.ID)
		for _, addr := range [...]struct{ what, value string }{{"Raft", p.Raft}, {"HTTP", p.HTTP}} {
			claim("address", addr.value, p.ID)
			if err := wire.ValidateAddress(addr.value, 0); err != nil {
				errs.add("Peers[%d].%s: %w", i, addr.what, err)
			}
		}
	}
	for i, origin := range c.AllowOrigins {
		if err := httpapi.ValidateOrigin(origin); err != nil {
			errs.add("AllowOrigins[%d]: %w", i, err)
		}
	}
	for i, name := range c.AllowHosts {
		if err := httpapi.ValidateHost(name); err != nil {
			errs.add("AllowHosts[%d]: %w", i, err)
		}
	}
}

// problems collects the errors in a configuration.
type problems []error

func (f *problems) add(format string, args ...any) { *f = append(*f, fmt.Errorf(format, args...)) }

func (f *problems) number(field string, v, low, high int64) {
	if v < low || v > high {
		f.add("%s is %d, must be %d to %d", field, v, low, high)
	}
}

func (f *problems) duration(field string, v, low, high time.Duration) {
	if v < low || v > high {
		f.add("%s is %s, must be %s to %s", field, v, low, high)
	}
}

func (f *problems) name(field, name string) {
	if err := link.ValidateID(name); err != nil {
		f.add("%s: %w", field, err)
	}
}

// initialPeers returns a new peer table that holds Peers.
func (c *Config) initialPeers() *membership.PeerTable { return membership.NewPeerTable(c.ID, c.Peers) }

func (c *Config) batcherConfig() propose.Config {
	return propose.Config{
		RoundMessages: c.RoundMessages, RoundBytes: c.RoundBytes, RoundsInFlight: c.RoundsInFlight,
		QueueMessages: c.QueueMessages, QueueBytes: c.QueueBytes, RequestTimeout: c.RequestTimeout,
	}
}
