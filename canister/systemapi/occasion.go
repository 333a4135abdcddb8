package systemapi

// Occasion is the kind of execution that a host function is called from.
type Occasion uint32

// The kinds of execution, with the letters that the Internet Computer's specification uses for them in its System API
// table.
const (
	InStart            Occasion = 1 << iota // s: start function
	InInit                                  // I: _initialize, canister_init, canister_post_upgrade
	InPreUpgrade                            // G: canister_pre_upgrade
	InUpdate                                // U: update method
	InReplicatedQuery                       // RQ: query method called as an update
	InQuery                                 // NRQ: query method
	InCompositeQuery                        // CQ: composite query method
	InReply                                 // Ry: reply callback
	InReject                                // Rt: reject callback
	InCleanup                               // C: cleanup callback
	InCompositeReply                        // CRy: reply callback of a composite query
	InCompositeReject                       // CRt: reject callback of a composite query
	InInspect                               // F: canister_inspect_message
	InTask                                  // T: heartbeat and global timer
	InCompositeCleanup                      // CC: cleanup callback of a composite query
)

const (
	inCallback          = InReply | InReject
	inCompositeCallback = InCompositeReply | InCompositeReject
	// inMethod is the set of occasions that have a caller to answer.
	inMethod     = InUpdate | InReplicatedQuery | InQuery | InCompositeQuery | inCallback | inCompositeCallback
	inUnanswered = InInit | InPreUpgrade | InCleanup | InCompositeCleanup | InInspect | InTask
	notInStart   = inMethod | inUnanswered
	always       = InStart | notInStart

	hasArgument  = InInit | InUpdate | InReplicatedQuery | InQuery | InCompositeQuery | InReply | InCompositeReply | InInspect
	hasReject    = inCallback | inCompositeCallback | InCleanup
	canCall      = InUpdate | InCompositeQuery | inCallback | inCompositeCallback | InTask
	canCertify   = InInit | InUpdate | inCallback | InTask
	canSetTimer  = InInit | InPreUpgrade | InUpdate | inCallback | InCleanup | InTask
	canAccept    = InUpdate | InReplicatedQuery | inCallback
	canBurn      = InInit | InPreUpgrade | InUpdate | InReplicatedQuery | inCallback | InCleanup | InTask
	knowsCaller  = inMethod | InCleanup | InCompositeCleanup | InInspect
	isReplicated = always &^ (InQuery | InCompositeQuery | inCompositeCallback | InCompositeCleanup | InInspect)
)

// changedRules is the first rule set under which changedOccasions overrides where some functions may be called, and
// under which ic0.msg_deadline returns 0 in queries.
const changedRules = 2

var changedOccasions = map[string]Occasion{
	"certified_data_set": canCertify | InPreUpgrade,
	"call_cycles_add":    canCall &^ (InCompositeQuery | inCompositeCallback),
	"call_cycles_add128": canCall &^ (InCompositeQuery | inCompositeCallback),
}

// allows reports whether f may be called in the kind of execution o under the given rule set.
func (f *Func) allows(o Occasion, rules uint64) bool {
	if rules >= changedRules {
		return o&f.changed != 0
	}
	return o&f.Allowed != 0
}

func (o Occasion) String() string {
	switch o {
	case InStart:
		return "the start function"
	case InInit:
		return "canister_init"
	case InPreUpgrade:
		return "canister_pre_upgrade"
	case InUpdate:
		return "an update"
	case InReplicatedQuery, InQuery:
		return "a query"
	case InCompositeQuery:
		return "a composite query"
	case InReply, InCompositeReply:
		return "a reply callback"
	case InReject, InCompositeReject:
		return "a reject callback"
	case InCleanup, InCompositeCleanup:
		return "a cleanup callback"
	case InInspect:
		return "canister_inspect_message"
	case InTask:
		return "a timer or heartbeat"
	}
	return "nowhere"
}
