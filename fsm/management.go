package fsm

import (
	_ "embed"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// ManagementCanister is the name and principal of the management canister, which the state machine itself implements.
// Its interface is ManagementInterface.
const ManagementCanister = "aaaaa-aa"

// ManagementInterface describes the management canister in Candid.
//
//go:embed management.did
var ManagementInterface string

//go:embed management1.did
var managementInterface1 string

// management is the parsed Candid interface of the management canister, used to encode replies. management1 holds the
// Rules1 signatures of the methods whose reply types have changed since then.
var (
	management  = mustParseInterface(ManagementInterface)
	management1 = mustParseInterface(managementInterface1)
)

func mustParseInterface(did string) *candid.Description {
	d, err := candid.Parse(did)
	if err != nil {
		panic(err)
	}
	return d
}

// request is a call of the management canister, by a client or a canister, with its one argument.
type request struct {
	*roundWork
	from   origin
	method string
	arg    candid.Raw
	data   []byte // the whole encoded argument
	rules  Rules  // the cluster's; a query has no roundWork
}

// decode sets the request's argument from its Candid encoding.
func (q *request) decode(data []byte) error {
	args, err := candid.Args(data)
	if err != nil {
		return err
	}
	if len(args) == 0 {
		return errors.New("no argument")
	}
	q.arg, q.data = args[0], data
	return nil
}

// managementMethods holds the management canister's methods that exist under every rule set. If a method returns a
// Result with Status 0, it answers the caller itself, now or in a later round.
var managementMethods = map[string]func(*request) (Result, error){
	"create_canister": (*request).createCanister, "provisional_create_canister_with_cycles": (*request).createCanister,
	"update_settings": (*request).updateSettings, "install_code": (*request).installCode, "uninstall_code": (*request).uninstallCode,
	"start_canister": (*request).startCanister, "stop_canister": (*request).stopCanister, "delete_canister": (*request).deleteCanister,
	"canister_status": (*request).canisterStatus,
}

// managementMethods2 are the methods added in Rules2.
var managementMethods2 = map[string]func(*request) (Result, error){
	"canister_metadata": (*request).canisterMetadata, "upload_chunk": (*request).uploadChunk, "clear_chunk_store": (*request).clearChunkStore,
	"stored_chunks": (*request).storedChunks, "install_chunked_code": (*request).installChunkedCode,
}

// managementMethods4 are the methods added in Rules4.
var managementMethods4 = map[string]func(*request) (Result, error){
	"deposit_cycles":                  (*request).depositCycles,
	"provisional_top_up_canister":     (*request).topUp,
	"canister_info":                   (*request).canisterInfo,
	"take_canister_snapshot":          (*request).takeSnapshot,
	"load_canister_snapshot":          (*request).loadSnapshot,
	"list_canister_snapshots":         (*request).listSnapshots,
	"delete_canister_snapshot":        (*request).deleteSnapshot,
	"read_canister_snapshot_metadata": (*request).readSnapshotMetadata,
	"read_canister_snapshot_data":     (*request).readSnapshotData,
	"ecdsa_public_key":                (*request).publicKey,
	"sign_with_ecdsa":                 (*request).signWithECDSA,
	"schnorr_public_key":              (*request).publicKey,
	"sign_with_schnorr":               (*request).signWithSchnorr,
	"http_request":                    (*request).httpRequest,
}

// managementMethods5 are the methods added in Rules5.
var managementMethods5 = map[string]func(*request) (Result, error){
	"canister_metrics":                  (*request).canisterMetrics,
	"upload_canister_snapshot_metadata": (*request).uploadSnapshotMetadata,
	"upload_canister_snapshot_data":     (*request).uploadSnapshotData,
}

// managementMethod returns a method of the management canister under a rule set, or nil.
func managementMethod(name string, rules Rules) func(*request) (Result, error) {
	if run := managementMethods5[name]; run != nil && rules >= Rules5 {
		return run
	}
	if run := managementMethods4[name]; run != nil && rules >= Rules4 {
		return run
	}
	if run := managementMethods2[name]; run != nil && rules >= Rules2 {
		return run
	}
	return managementMethods[name]
}

type absentMethod struct{ prefix, why string }

// absentMethods gives, by name prefix, the reason why a management method of the Internet Computer is unsupported. It
// describes Rules1; later rule sets implement some of these methods.
var absentMethods = []absentMethod{
	{"deposit_cycles", "there are no cycles"}, {"provisional_top_up", "there are no cycles"},
	{"ecdsa_", "there are no threshold keys"}, {"sign_with_", "there are no threshold keys"}, {"schnorr_", "there are no threshold keys"},
	{"vetkd_", "there are no threshold keys"}, {"http_request", "replicas reach nothing but each other"},
	{"bitcoin_", "replicas reach nothing but each other"}, {"upload_chunk", "modules are sent whole"}, {"clear_chunk", "modules are sent whole"},
	{"stored_chunks", "modules are sent whole"}, {"install_chunked", "modules are sent whole"},
	{"node_metrics", "there are no subnets"}, {"subnet_info", "there are no subnets"},
	{"canister_info", "no history of canisters is kept"}, {"take_canister_snapshot", "checkpoints are of the whole cluster"},
	{"load_canister_snapshot", "checkpoints are of the whole cluster"}, {"list_canister_snapshot", "checkpoints are of the whole cluster"},
	{"delete_canister_snapshot", "checkpoints are of the whole cluster"}, {"fetch_canister_logs", "logs are the nodes' own"},
}

// absentMethods2 extends absentMethods from Rules2 on. The reasons are part of replicated results, so the older list
// must not change.
var absentMethods2 = []absentMethod{
	{"read_canister_snapshot", "checkpoints are of the whole cluster"}, {"upload_canister_snapshot", "checkpoints are of the whole cluster"},
	{"rename_canister", "there are no subnets to move to"}, {"canister_metrics", "there are no cycles"}, {"list_canisters", "GET /v1/status has them"},
}

// absentMethods4 overrides, from Rules4 on, the reasons in absentMethods2 that are no longer true.
var absentMethods4 = []absentMethod{
	{"upload_canister_snapshot", "snapshots can be taken, loaded and read, but not uploaded"},
	{"canister_metrics", "execution is free, so there are no costs to report"},
}

// manage runs a call to the management canister and answers it. It must not be called while canisters are executing.
func (w *roundWork) manage(from origin, method string, data []byte) error {
	r, err := w.managed(&from, method, data)
	if err != nil {
		return fmt.Errorf("management canister, %s: %w", method, err)
	}
	if r.Status == 0 {
		return nil
	}
	if r.Status == StatusRefused {
		r.Status, r.RejectCode = StatusRejected, codeError
	}
	if from.Kind == fromCanister {
		r = w.next.forManagementCaller(r, data)
	}
	w.answer(from, r)
	return nil
}

// managed runs a method of the management canister and returns its result without sending it. It reduces from.Cycles by
// the cycles that the method accepts.
func (w *roundWork) managed(from *origin, method string, data []byte) (Result, error) {
	if method == "raw_rand" {
		return w.rawRand(*from), nil
	}
	run := managementMethod(method, w.next.Rules)
	if run == nil {
		return absent(*from, method, w.next.Rules), nil
	}
	q := &request{roundWork: w, from: *from, method: method, rules: w.next.Rules}
	if err := q.decode(data); err != nil {
		return q.bad(err), nil
	}
	r, err := run(q)
	from.Cycles = q.from.Cycles
	return r, err
}

// whyAbsent explains why the management canister does not support a method.
func whyAbsent(method string, rules Rules) string {
	why, all := noSuchMethod, absentMethods
	if rules >= Rules2 {
		all = slices.Concat(all, absentMethods2)
	}
	if rules >= Rules4 {
		all = slices.Concat(all, absentMethods4)
	}
	for _, absent := range all {
		if strings.HasPrefix(method, absent.prefix) {
			why = absent.why
		}
	}
	return why
}

func rejected(code uint32, format string, args ...any) Result {
	return Result{Status: StatusRejected, RejectCode: code, Text: frozen.Sprintf(format, args...)}
}

// later returns the Result for a management method that will answer in a later round. It is StatusPending if the caller
// is a client. If the caller is a canister it is the zero Result, which sends no response yet. The method must store
// q.from in the state (see waitingPart), and later pass it to roundWork.answer exactly once.
func (q *request) later() Result {
	if q.from.Kind == fromClient {
		return Result{Status: StatusPending, Ref: q.from.Ref}
	}
	return Result{}
}

// reply encodes Candid text as a reply, using the method's result types.
func (q *request) reply(text string) Result {
	m := management.Methods[q.method]
	if q.roundWork != nil && q.next.Rules < replyTypeRules && management1.Methods[q.method] != nil {
		m = management1.Methods[q.method]
	}
	data, err := candid.Encode(text, m.Results)
	if err != nil {
		panic(fmt.Sprintf("fsm: %s replies %s: %v", q.method, text, err))
	}
	return Result{Status: StatusReplied, Reply: data}
}

// rawRand implements raw_rand. It returns 32 bytes derived from the round's seed and the call.
func (w *roundWork) rawRand(from origin) Result {
	call := uint64(from.Call)
	if from.Kind == fromClient {
		call = from.Ref.Position
	}
	text := binary.BigEndian.AppendUint64(w.seed[:], uint64(from.Canister))
	random := hashParts("lockstep/raw-rand/1", binary.BigEndian.AppendUint64(text, call))
	return (&request{method: "raw_rand"}).reply("(" + blobText(random[:]) + ")")
}

func blobText(b []byte) string { return "blob " + candid.Quote(b) }

func principalText(p []byte) string { return frozen.Sprintf("principal %q", canister.PrincipalText(p)) }

// onTarget runs a lifecycle command on the canister that the argument's canister_id names.
func (q *request) onTarget(c command) (Result, error) {
	t, r := q.target(false)
	if t == nil {
		return r, nil
	}
	return q.carryOut(t, c)
}

// carryOut runs a lifecycle command on the turn's canister on behalf of the request. On success it returns the method's
// empty Candid reply.
func (q *request) carryOut(t *turn, c command) (Result, error) {
	c.from, c.number, c.senderVersion = q.from, t.number(), q.senderVersion()
	c.conforming = q.next.Rules >= conformingInstallRules
	r, err := q.command(t, &c)
	if err == nil && r.Status == StatusReplied {
		r = q.reply("()")
	}
	return r, err
}

func (q *request) startCanister() (Result, error)  { return q.onTarget(command{kind: KindStart}) }
func (q *request) stopCanister() (Result, error)   { return q.onTarget(command{kind: KindStop}) }
func (q *request) deleteCanister() (Result, error) { return q.onTarget(command{kind: KindDelete}) }
func (q *request) uninstallCode() (Result, error) {
	r, err := q.onTarget(command{kind: KindReinstall, module: placeholder(q.next.Rules)})
	if t, _ := q.target(false); err == nil && r.Status == StatusReplied {
		q.clearChunks(&t.record)
	}
	return r, err
}

func (q *request) updateSettings() (Result, error) {
	t, r := q.target(false)
	if t == nil {
		return r, nil
	}
	field, err := q.arg.Field("settings")
	s := canisterSettings{controllers: t.record.Controllers, limits: t.record.Limits, kept: *t.record.settings()}
	if err == nil {
		err = s.changeUnder(q.next.Rules, field, q.next.Limits.Canister)
	}
	if err != nil {
		return q.bad(err), nil
	}
	if s.memoryGiven != nil && s.limits.MemoryBytes < t.record.live.State().Memory.Size.Bytes() {
		s.limits.MemoryBytes = t.record.Limits.MemoryBytes // the canister is over its limit: settings_memory.go
	}
	hook := t.record.LowMemory
	if s.limits != t.record.Limits {
		if r, err = q.limit(t, s.limits); err != nil || r.Status != StatusReplied {
			return r, err
		}
	} else {
		t.record.Version++
	}
	t.record.Controllers = s.controllers
	q.noteMemorySetting(t.record.ID, &s)
	t.record.changeProfile(func(p *profile) { p.Settings = s.kept })
	// Undo any change that q.limit made to the hook's status. It must be computed once, from the new limit and the new
	// threshold together.
	t.record.LowMemory = hook
	q.noteMemory(&t.record)
	if s.controllersGiven {
		q.noteChange(&t.record, q.from, q.senderVersion(),
			"controllers_change = record { controllers = "+vecText(s.controllers, principalText)+" }")
	}
	return q.reply("()"), nil
}

// canisterMetadata implements canister_metadata: it replies with a metadata section of the canister's module. Only
// controllers may read a private section.
func (q *request) canisterMetadata() (Result, error) {
	field, err := q.arg.Field("canister_id")
	var principal []byte
	if err == nil {
		principal, err = field.Principal()
	}
	var name string
	if err == nil {
		if field, err = q.arg.Field("name"); err == nil {
			name, err = field.Text()
		}
	}
	if err != nil {
		return q.bad(err), nil
	}
	id, _ := canister.CanisterOf(principal)
	if q.next.canister(CanisterID(id)) == nil {
		return rejected(codeDestination, "there is no canister %s", canister.PrincipalText(principal)), nil
	}
	t := q.turn(CanisterID(id))
	sections := t.record.live.Module().Program.Sections
	section, found := sections[program.PublicSection+name]
	if !found && t.record.controlledBy(q.from.Caller) {
		section, found = sections[program.PrivateSection+name]
	}
	if !found {
		err := frozen.Errorf("canister %q has no metadata %q that the caller may read", t.record.Name, name)
		lacks := "metadata section with the name " + name
		if t.record.empty() {
			lacks = "Wasm module and hence no metadata is available"
		}
		return q.bad(reworded(err, codeReject, "The canister %s has no %s.", canister.PrincipalText(principal), lacks)), nil
	}
	return q.reply("(record { value = " + blobText(section) + " })"), nil
}
