package goclient

// frameNames are the names that frame declares at the top level, and in New.
var frameNames = []string{"DefaultProgram", "Config", "MethodError", "ErrRefused", "ErrUnknown", "ErrPanic",
	"ErrResultLost", "Client", "New", "config", "caller", "err"}

// frame writes the declarations that every client has. Most are aliases, since users cannot import the library.
func (g *generator) frame(l library) {
	cutOff := g.scope.taken.add("ErrCutOff")
	lockstep := g.scope.importAs(l.importPath, "lockstep")
	exactjson := g.scope.importAs(l.importPath+"/exactjson", "exactjson")

	g.printf(frameStart, lockstep, g.Name, g.field, exactjson, cutOff)
	g.errorTable()
	g.printf(frameEnd, g.field, g.members.add("CloseClient"))
}

const frameStart = `// DefaultProgram is the name that cluster up gives the program.
const DefaultProgram = %[2]q

// Config says how to reach a cluster. The zero value takes its settings from the environment.
type Config = %[1]s.Config

// MethodError is an error that the method has returned. The method's changes stay.
type MethodError = %[1]s.MethodError

// Each error of a call is a *MethodError, or wraps one of these. If the context has ended, it also wraps its error.
var (
	ErrRefused = %[1]s.ErrRefused // the method did not run, and never will for this call
	ErrUnknown = %[1]s.ErrUnknown // the update may have run, or may still run
	ErrPanic = %[1]s.ErrPanic // the method panicked or ran out of fuel, and its changes are undone
	ErrResultLost = %[1]s.ErrResultLost // the method's changes stay, but its result is not available
)

// %[5]s ends a watch that has not heard from a leader for Config.WatchTimeout.
var %[5]s = %[1]s.ErrCutOff

// Client calls the program. It is safe for concurrent use, and a process needs only one.
//
// A call tries one replica after the other, until it has a result or its context ends. So give the context a deadline.
// An update runs at most once, however often it is sent.
type Client struct{ %[3]s *%[1]s.Client }

// New returns a client. It does not connect yet.
func New(config Config) (*Client, error) {
	caller, err := %[1]s.New(config, %[1]s.Program{
		Name: DefaultProgram,
		Marshal: %[4]s.Marshal,
		Unmarshal: %[4]s.Unmarshal,
`

const frameEnd = `})
	if err != nil {
		return nil, err
	}
	return &Client{caller}, nil
}

// %[2]s ends the calls and watches under way, and closes the connections, except those of Config.HTTPClient.
// Later calls get ErrRefused.
func (c *Client) %[2]s() { c.%[1]s.Close() }
`
