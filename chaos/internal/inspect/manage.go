package inspect

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

// A request that has timed out may still run during a later inspection. So every change here either leaves the site's
// canister as it is, or counts as a visit.

// management returns a call of the management canister. Its argument is a record of the fields, in Candid text. It
// panics if the text is invalid.
func management(method string, fields ...string) request {
	text := "(record {"
	for _, f := range fields {
		text += f + ";"
	}
	arg, err := candid.Encode(text+"})", nil)
	if err != nil {
		panic(fmt.Sprintf("inspect: argument of %s: %v", method, err))
	}
	return request{method: post, path: "/v1/canisters/" + fsm.ManagementCanister + "/update/" + method,
		body: string(arg)}
}

func principalField(name string, principal []byte) string {
	return fmt.Sprintf("%s = principal %q", name, canister.PrincipalText(principal))
}

func blobField(name string, b []byte) string { return name + " = blob " + candid.Quote(b) }

// chunkedUpgrade returns a request to upgrade the site's canister from uploaded chunks.
func (p *probe) chunkedUpgrade(site []byte, chunks ...[]byte) request {
	list := ""
	for _, chunk := range chunks {
		hash := sha256.Sum256(chunk)
		list += "record {" + blobField("hash", hash[:]) + "};"
	}
	return management("install_chunked_code", "mode = variant { upgrade = null }", blobField("arg", nil),
		principalField("target_canister", site), "chunk_hashes_list = vec {"+list+"}",
		blobField("wasm_module_hash", p.module.Hash[:]))
}

// upgrade uploads the site's module in two chunks, and tries two upgrades. The first lists the chunks in the wrong
// order and must fail. The second must succeed and keep the visit count, to which canister_post_upgrade adds one.
func (p *probe) upgrade() error {
	site, err := p.sitePrincipal()
	if err != nil {
		return err
	}
	wasm := p.module.Wasm
	head, tail := wasm[:len(wasm)/2], wasm[len(wasm)/2:]
	for _, chunk := range [][]byte{head, tail} {
		upload := management("upload_chunk", principalField("canister_id", site), blobField("chunk", chunk))
		reply, err := p.reply(upload)
		if err != nil {
			return err
		}
		if hash := sha256.Sum256(chunk); !bytes.HasSuffix(reply, hash[:]) {
			return wrong("upload_chunk replies %x, want the hash %x", reply, hash)
		}
	}
	if _, err := p.fetch(p.chunkedUpgrade(site, tail, head).fails("the chunks make a module with hash")); err != nil {
		return err
	}
	p.visits.most++
	if _, err := p.reply(p.chunkedUpgrade(site, head, tail)); err != nil {
		return err
	}
	return p.count(frontPage, firstPart, p.visits.least+1)
}

// reply sends a message and returns the canister's reply. Any other result, such as a reject, is a wrongAnswer.
func (p *probe) reply(r request) ([]byte, error) {
	body, err := p.fetch(r)
	if err != nil {
		return nil, err
	}
	var response node.Response
	if err := json.Unmarshal(body, &response); err != nil || response.Status != fsm.StatusReplied {
		return nil, wrong("%s gets %.300q, want a reply", r.path, body)
	}
	return response.Reply, nil
}

// changesAtOnce is the number of invalid changes in one inspection.
const changesAtOnce = 3

// changes sends the next changesAtOnce requests of invalidChanges, which must fail. It then visits the site, to check
// that the canister still runs and has kept its visit count.
func (p *probe) changes() error {
	site, err := p.sitePrincipal()
	if err != nil {
		return err
	}
	all := p.invalidChanges(site)
	for range changesAtOnce {
		p.changed++
		if _, err := p.fetch(all[p.changed%len(all)]); err != nil {
			return err
		}
	}
	p.visits.most++
	reply, err := p.reply(request{method: post,
		path: "/v1/canisters/" + canister.PrincipalText(site) + "/update/http_request_update"})
	if err != nil {
		return err
	}
	return p.counted("the update", pageBody(reply), p.visits.least+1)
}

// invalidChanges returns requests that fail in every state of the site's canister.
func (p *probe) invalidChanges(site []byte) []request {
	const (
		path     = "/v1/canisters/" + siteName
		stranger = "\nLockstep-Caller: rrkah-fqaaa-aaaaa-aaaaq-cai"
	)
	id, wasm := principalField("canister_id", site), string(p.module.Wasm)
	change := func(suffix, body string) request { return request{method: post, path: path + suffix, body: body} }
	settings := func(text string) request { return management("update_settings", id, "settings = record {"+text+"}") }
	snapshot := func(method string, name []byte) request {
		return management(method, id, blobField("snapshot_id", name))
	}
	expired := callOf(site, "http_request_update", 0)
	expired.Expiry = 1
	return []request{
		change("?mode=upgrade&arg=trap", wasm).fails("trapped"),
		change("?mode=reinstall&arg=trap", wasm).fails("trapped"),
		change("?env=a=b", wasm).fails("already"),
		change("/stop", "").with(stranger).fails("is not a controller"),
		change("/limits", "MemoryBytes=64 KiB").fails("bytes of memory, which is more than"),
		change("/limits", "").fails("no limit is named"),
		change("/limits", "Fuel=0").fails("Fuel"),
		settings("wasm_memory_limit = opt (99999999999999999999 : nat)").fails("is too much"),
		settings("instruction_limit = opt (99999999999999999999 : nat)").fails("is too much"),
		settings("compute_allocation = opt (101 : nat)").fails("must be at most"),
		snapshot("load_canister_snapshot", []byte("x")).fails("too short"),
		snapshot("load_canister_snapshot", append(make([]byte, 8), absentPrincipal...)).fails("there is no canister"),
		snapshot("delete_canister_snapshot", []byte("x")).with(stranger).fails("not a controller"),
		management("list_canister_snapshots", id).with(stranger).fails("not a controller"),
		management("upload_canister_snapshot_data", id).fails("upload_canister_snapshot_data"),
		agentRequest(nil, site, expired).refused(400, "Invalid request expiry"),
	}
}
