package fsm

import (
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// Kind is the type of a message.
type Kind uint8

// The kinds of messages. Their numbers are part of the log format.
const (
	// KindUpdate calls an update method of a canister.
	KindUpdate Kind = 1
	// KindOpenSession opens a client session; the reply carries its number.
	KindOpenSession Kind = 2
	// KindInstall creates a canister from a module and runs its start function and canister_init.
	KindInstall Kind = 3
	// KindUpgrade replaces a canister's module and keeps its stable memory. Message.Memory selects whether the linear
	// memory is kept too.
	KindUpgrade Kind = 4
	// KindReinstall replaces a canister's module and discards its memories and outstanding calls. The canister keeps
	// its name, ID, settings, cycles and snapshots.
	KindReinstall Kind = 5
	// KindStop makes a canister refuse new messages. It is answered once the canister has no outstanding calls.
	KindStop Kind = 6
	// KindStart makes a stopped canister accept messages again.
	KindStart Kind = 7
	// KindDelete deletes a stopped canister.
	KindDelete Kind = 8
	// KindLimits changes limits of a canister, or of the cluster if it names none. Its argument is text: NAME=NUMBER,
	// separated by spaces.
	KindLimits Kind = 9
	// KindCharter sets the cluster's identity and rule set (Charter). Only leaders propose it.
	KindCharter Kind = 10
	// KindRestore is the charter of a cluster that was restored from a backup. Only leaders propose it.
	KindRestore Kind = 11
	// KindOutcall carries the result of an HTTP outcall (CallKey.ResultMessage). Only leaders propose it.
	KindOutcall Kind = 12
)

var kindNames = [...]string{KindUpdate: "update", KindOpenSession: "open-session", KindInstall: "install", KindUpgrade: "upgrade",
	KindReinstall: "reinstall", KindStop: "stop", KindStart: "start", KindDelete: "delete", KindLimits: "limits", KindCharter: "charter",
	KindRestore: "restore", KindOutcall: "outcall"}

// String returns the name of the kind.
func (k Kind) String() string {
	if int(k) < len(kindNames) && k != 0 {
		return kindNames[k]
	}
	return fmt.Sprintf("kind(%d)", uint8(k))
}

// SessionID names a client session. Sessions are numbered by the state machine from 1 in the order in which they are
// opened and a number is never used twice. A restore skips numbers (Charter.RestoreMessage). 0 means "no session": no
// duplicate suppression.
type SessionID uint64

// Message is one request in a round.
type Message struct {
	_ struct{} `cbor:",toarray"`

	Kind Kind
	// Session and Sequence suppress duplicates. Within a session, sequence numbers run in increasing order, each at
	// most once. With Session 0 the message runs every time it arrives.
	Session  SessionID
	Sequence uint64
	// Caller is the principal that the canister sees, at most MaxCallerBytes. Empty means the anonymous principal.
	Caller []byte
	// Canister is the name of the canister to call, install or change.
	Canister string
	// Method is the update method to call; empty for other kinds.
	Method string
	// Arg is the argument of the method, of canister_init or of canister_post_upgrade. For KindLimits it holds the
	// changes.
	Arg []byte
	// Module is the Wasm binary to install or upgrade to; empty for other kinds.
	Module []byte
	// SkipPreUpgrade and Memory are the options of an upgrade; zero for other kinds.
	SkipPreUpgrade bool
	Memory         canister.MemoryPersistence
	// Extra holds the fields added in Rules4. It is nil in a message that uses none of them.
	Extra *MessageExtra `cbor:"-" json:",omitempty"`
}

// Size returns the number of bytes that the message counts against a round's limit.
func (m *Message) Size() int {
	return messageOverhead + len(m.Caller) + len(m.Canister) + len(m.Method) + len(m.Arg) + len(m.Module) +
		m.Extra.size()
}

// messageOverhead bounds what the encoding adds to the variable parts of a message.
const messageOverhead = 64

// Hard limits of the log format. The replicated Limits are at most these.
const (
	MaxCallerBytes       = 29 // of a principal
	MaxCanisterNameBytes = 64
	MaxMethodNameBytes   = 256
	MaxArgBytes          = 16 << 20
	MaxModuleBytes       = 64 << 20
)

// Validate reports all problems of the message that do not depend on the state. Call it before proposing the message.
// It also runs when a round is applied, so refusing a message that DecodeRound accepts needs a new rule set.
func (m *Message) Validate() error {
	var errs []error
	fail := func(format string, args ...any) { errs = append(errs, frozen.Errorf(format, args...)) }
	if len(m.Caller) > MaxCallerBytes {
		fail("caller is %d bytes long, at most %d are allowed", len(m.Caller), MaxCallerBytes)
	}
	if len(m.Arg) > MaxArgBytes {
		fail("argument is %d bytes long, at most %d are allowed", len(m.Arg), MaxArgBytes)
	}
	if len(m.Module) > MaxModuleBytes {
		fail("module is %d bytes long, at most %d are allowed", len(m.Module), MaxModuleBytes)
	}
	if m.Session != 0 && m.Sequence == 0 {
		fail("sequence number is 0: a session's messages are numbered from 1")
	}
	if err := m.validateRequest(); err != nil {
		errs = append(errs, err)
	}
	if err := m.validateGuard(); err != nil {
		errs = append(errs, err)
	}
	if m.Extra != nil && len(m.Extra.Variables) > 0 {
		if m.Kind != KindInstall {
			fail("only an installation can set environment variables: call update_settings")
		}
		errs = append(errs, checkVariables(sortedVariables(m.Extra.Variables)))
	}
	switch m.Kind {
	case KindUpdate:
		if err := validateName("canister", m.Canister, MaxCanisterNameBytes); err != nil {
			errs = append(errs, err)
		}
		if err := validateName("method", m.Method, MaxMethodNameBytes); err != nil {
			errs = append(errs, err)
		}
	case KindInstall, KindUpgrade, KindReinstall:
		if err := ValidateCanisterName(m.Canister); err != nil {
			errs = append(errs, err)
		}
		if len(m.Module) == 0 {
			fail("module is empty")
		}
		if m.Memory > canister.MemoryReplace {
			fail("unknown persistence %d of an upgrade's memory", m.Memory)
		}
	case KindStop, KindStart, KindDelete:
		if err := ValidateCanisterName(m.Canister); err != nil {
			errs = append(errs, err)
		}
	case KindLimits:
		if m.Canister != "" {
			errs = append(errs, ValidateCanisterName(m.Canister))
		}
	case KindOpenSession:
		if m.Session != 0 {
			fail("a session cannot be opened inside session %d", m.Session)
		}
	case KindOutcall:
		if m.Session != 0 {
			fail("the result of an outcall belongs to no session")
		}
	case KindCharter, KindRestore:
		if _, err := decodeBootstrap(m.Arg); err != nil {
			errs = append(errs, err)
		}
		if m.Session != 0 {
			fail("a charter belongs to no session")
		}
	default:
		fail("unknown message kind %d", m.Kind)
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}

	// The log stores both names even if the kind does not use them, and DecodeRound refuses text that is not UTF-8.
	return errors.Join(validateUTF8("canister", m.Canister), validateUTF8("method", m.Method))
}

func validateName(what, name string, limit int) error {
	switch {
	case name == "":
		return fmt.Errorf("%s name is empty", what)
	case len(name) > limit:
		return fmt.Errorf("%s name is %d bytes long, at most %d are allowed", what, len(name), limit)
	}
	return validateUTF8(what, name)
}

func validateUTF8(what, name string) error {
	if !utf8.ValidString(name) {
		return frozen.Errorf("%s name %q is not UTF-8", what, name)
	}
	return nil
}

// ValidateCanisterName checks a name for a new canister: 1 to MaxCanisterNameBytes of a-z, 0-9, '-', '_' and '.',
// beginning with a letter or a digit.
func ValidateCanisterName(name string) error {
	if err := validateName("canister", name, MaxCanisterNameBytes); err != nil {
		return err
	}
	if name == ManagementCanister {
		return fmt.Errorf("%s is the management canister: it takes updates only", name)
	}
	for i, r := range name {
		letterOrDigit := r >= 'a' && r <= 'z' || r >= '0' && r <= '9'
		if letterOrDigit || i > 0 && (r == '-' || r == '_' || r == '.') {
			continue
		}
		return frozen.Errorf("canister name %q: character %q at %d is not allowed; names are of a-z and 0-9, after the first also of - _ and dots", name, r, i)
	}
	return nil
}

// callerOf returns the principal that canisters see for a client's caller field. It is never empty: the empty principal
// belongs to the management canister.
func callerOf(given []byte) []byte {
	if len(given) == 0 {
		return []byte{0x04} // anonymous
	}
	return given
}
