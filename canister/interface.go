package canister

import (
	"bytes"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/memstore"
)

// InterfaceMethod is the query method by which a canister without metadata reports its interface, in Candid. Rust's
// ic_cdk::export_candid generates it.
const InterfaceMethod = "__get_candid_interface_tmp_hack"

// Interface returns a module's Candid interface. It reads the module's metadata or, if there is none, calls
// InterfaceMethod on a temporary canister. It returns nil if there is no readable interface.
func Interface(p *Program) *candid.Description {
	did, found := p.Metadata("candid:service")
	if !found {
		did = []byte(asked(p))
	}
	if len(did) == 0 {
		return nil
	}
	d, err := candid.Parse(string(did))
	if err != nil || !d.Service {
		return nil
	}
	if args, found := p.Metadata("candid:args"); found {
		if d.ParseInit(string(args)) != nil {
			return nil
		}
	}
	return d
}

// asked returns the Candid interface that the module's InterfaceMethod reports, or "" if the method is missing or
// fails. It installs the module in a temporary canister. canister_init might require an argument, so its export is
// renamed to keep it from running.
func asked(p *Program) string {
	if kind, _ := p.Method(InterfaceMethod); kind != program.Query {
		return ""
	}
	binary := bytes.Replace(p.Binary, []byte("\x0d"+program.InitExport+"\x00"), []byte("\x0d-nister_init-\x00"), 1)
	limits := DefaultLimits()
	c := Config{Limits: limits, Tracker: memstore.TrackerNaive}
	var err error
	if c.Store, err = memstore.OpenStore(memstore.StoreConfig{}); err != nil {
		return ""
	}
	defer c.Store.Close()
	if c.Engine, err = NewEngine(EngineConfig{OptLevel: OptBaseline}); err != nil {
		return ""
	}
	defer c.Engine.Close()
	return InterfaceReply(c.ask(binary))
}

func (c Config) ask(binary []byte) []byte {
	p, err := c.Prepare(binary)
	if err != nil {
		return nil
	}
	m, err := c.Engine.Compile(p)
	if err != nil {
		return nil
	}
	live, _, err := Install(c, m, Env{Canister: 1}, nil)
	if err != nil || live == nil {
		return nil
	}
	defer live.Close()
	out, err := live.Query(Env{Canister: 1}, live.State(), Message{Method: InterfaceMethod, Arg: []byte("DIDL\x00\x00")})
	if err != nil {
		return nil
	}
	return out.Reply
}

// InterfaceReply decodes the text in a reply of InterfaceMethod. It returns "" if the reply is not a text.
func InterfaceReply(reply []byte) string {
	args, err := candid.Args(reply)
	if err != nil || len(args) != 1 {
		return ""
	}
	text, err := args[0].Text()
	if err != nil {
		return ""
	}
	return text
}
