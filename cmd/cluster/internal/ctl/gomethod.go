package ctl

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
)

// goMethod is argOptions.method for a Go package and arguments in JSON. name is the method's in d.
func (o *argOptions) goMethod(c *cobra.Command, d *candid.Description, name, text string) (method, error) {
	arg, err := o.goArgument(d, name, text)
	if err != nil {
		return method{}, cli.UsageError(c, fmt.Errorf("argument of %s: %w", o.names.Method(name), err))
	}
	if o.takesJSON {
		arg = append(arg, codec.ExactSuffix(0)...)
	}

	m := method{arg: arg, read: goReader(d.Methods[name].Results)}
	indents := !o.plain && !c.Flags().Changed("json") && cli.NewScreen(c.OutOrStdout()).Terminal
	m.show = func(reply []byte) string {
		result, failure, _ := m.read(reply) // goFailure reports the error
		if !o.plain {
			result = []byte(htmlUnescaper.Replace(string(result)))
		}
		if indents {
			result = indented(result)
		}
		return cmp.Or(failure, string(result))
	}
	return m, nil
}

// goArgument converts JSON arguments for a Go package. Only a module of release 0.5.0 or earlier needs Candid.
func (o *argOptions) goArgument(d *candid.Description, name, text string) ([]byte, error) {
	body, _, err := candidjson.ReadBody(d, name, []byte(text))
	switch {
	case err != nil:
		return nil, err
	case !o.takesJSON:
		return candidjson.Encode(string(body), d.Methods[name].Args)
	}
	return candidjson.ForCommand(string(body), d.Methods[name].Args)
}

// replyReader returns the result of a Go package's method in JSON, or the method's error.
type replyReader func(reply []byte) (result []byte, failure string, _ error)

// goReader returns the replyReader of a method with the given results.
func goReader(results []*candid.Type) replyReader {
	return func(reply []byte) ([]byte, string, error) {
		switch r, isJSON := codec.ParseJSONReply(reply); {
		case !isJSON:
			return candidjson.Result(reply, results)
		case r.Failed:
			return nil, cmp.Or(string(r.Text), "error"), nil
		default:
			return r.Text, "", nil
		}
	}
}

// htmlUnescaper undoes the escapes that encoding/json writes for browsers. It passes over an escaped backslash.
var htmlUnescaper = strings.NewReplacer(`\\`, `\\`, `\u003c`, "<", `\u003e`, ">", `\u0026`, "&")

// shortResult is the number of bytes up to which a terminal shows a result on one line.
const shortResult = 100

// indented returns a long result on several lines.
func indented(result []byte) []byte {
	var b bytes.Buffer
	if len(result) <= shortResult || json.Indent(&b, result, "", "  ") != nil {
		return result
	}
	return b.Bytes()
}

// goFailure returns the error for a call of a Go package that finish would take for a success or a panic, or else nil.
func goFailure(end outcome) *cli.ExitError {
	r := end.response

	// A method cannot reject. In Candid, a property does so with its error.
	if r.Status == fsm.StatusRejected && codec.IsJSON(end.arg) {
		return &cli.ExitError{Code: cli.ExitFault,
			Err: fmt.Errorf("%s: it did not happen: %s", end.what, cli.Escape(r.Text, ""))}
	}
	if !end.succeeded() {
		return nil
	}

	switch _, failure, err := end.read(r.Reply); {
	case err != nil:
		return &cli.ExitError{Code: cli.ExitUndecided,
			Err: fmt.Errorf("%s: it ran in round %d, but its result is lost", end.what, r.Round)}
	case failure != "":
		return &cli.ExitError{Code: cli.ExitBad, Reply: true, Err: errors.New(cli.Escape(failure, ""))}
	}
	return nil
}
