package ctl

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node"
)

// argOptions are the flags that say how an argument is written.
type argOptions struct {
	text, hex, base64, candid bool
	plain                     bool
	file, did                 string
	query                     bool           // the argument is for a query
	goPackage                 bool           // the canister is a Go package
	takesJSON                 bool           // its module reads JSON itself
	names                     metadata.Names // of that package
	contents                  []byte         // of file
	// staleAddress is the replica of a stale query, or "".
	staleAddress string
}

func (o *argOptions) register(c *cobra.Command) {
	f := c.Flags()
	f.BoolVar(&o.plain, "plain", false, "print a Go package's result on one line, also on a terminal")
	f.BoolVar(&o.text, "text", false, "send ARG as plain text, and do not decode the reply as Candid")
	f.BoolVar(&o.hex, "hex", false, "read ARG as hexadecimal; print the reply as text or hex, not as Candid")
	f.BoolVar(&o.base64, "base64", false, "read ARG as base64; print the reply as text or hex, not as Candid")
	f.BoolVar(&o.candid, "candid", false, "read ARG as Candid text, even if the method's types are unknown")
	f.StringVar(&o.file, "file", "", "read the argument from a file (- for standard input)")
	f.StringVar(&o.did, "did", "", "Candid interface (.did) to use instead of the module's own")
	for _, other := range []string{"candid", "file", "did"} {
		c.MarkFlagsMutuallyExclusive("text", "hex", "base64", other)
	}
	for _, other := range []string{"text", "hex", "base64", "candid", "did"} {
		c.MarkFlagsMutuallyExclusive("plain", other)
	}
}

// method holds a call's encoded argument and the way to print its result.
type method struct {
	arg []byte
	// show formats a reply.
	show func(reply []byte) string
	// read is nil unless the method is a Go package's.
	read replyReader
	// hint is appended to the error if the canister traps or rejects with a text that blames the argument.
	hint string
}

// hintUnknown is the hint for a call without an argument to a canister that has no Candid interface.
const hintUnknown = "\nThe canister has no interface, so it was sent an empty argument: if it expects Candid, pass " +
	"'()', --candid or --did FILE"

// blamesArgument reports whether a canister's error text suggests that it could not decode its argument. It looks for
// words that the Candid decoders of Motoko, Rust and Azle use in their errors.
func blamesArgument(text string) bool {
	text = strings.ToLower(text)
	for _, word := range []string{"candid", "idl", "argument", "decod", "deserial", "pars"} {
		if strings.Contains(text, word) {
			return true
		}
	}
	return false
}

// method encodes the argument, using the canister's interface if it has one. args are NAME METHOD [ARG].
func (o *argOptions) method(ctx context.Context, c *cobra.Command, client *node.Client, args []string) (method, error) {
	if o.file != "" && o.did != "" && !o.candid {
		return method{}, cli.UsageError(c,
			errors.New("--file is read as raw bytes, which --did does not describe: add --candid if it is text"))
	}
	if err := o.readFile(c, args[2:]); err != nil {
		return method{}, err
	}
	if o.text || o.hex || o.base64 || o.fileIsRaw(ctx, client, args[0]) {
		read := o.resolveGoName(ctx, c, client, args)
		arg, err := o.bytes(c, args[2:])
		return method{arg: arg, show: showBytes, read: read}, err
	}

	d, err := o.description(ctx, c, client, args[0])
	if err != nil {
		return method{}, err
	}
	if o.plain && !o.goPackage {
		return method{}, fmt.Errorf("the cluster has no Go package %q, which --plain needs: see cluster list", args[0])
	}
	if d == nil && !o.candid && o.file != "" { // the interface could be read a moment ago
		return method{arg: o.contents, show: showBytes}, nil
	}
	if d == nil && !o.candid {
		return unknownMethod(c, args)
	}
	text, err := o.candidText(c, args[2:])
	if err != nil {
		return method{}, err
	}

	if o.goPackage && len(args) < 3 && o.file == "" && !o.candid {
		text = "[]"
	}
	isJSON := o.plain || !candid.IsText(text)
	if isJSON && (!o.goPackage || o.candid) {
		return method{}, cli.UsageError(c, o.notCandid(text, args[0]))
	}

	var types, results []*candid.Type
	var names map[uint32]string
	if d != nil {
		typed := args[1]
		args[1] = o.exportedName(d, typed)
		m, known := d.Methods[args[1]]
		if args[0] == fsm.ManagementCanister && (!known || o.query && !slices.Contains(m.Modes, "query")) {
			return unknownMethod(c, args) // the canister reports the missing method
		}
		if !known {
			return method{}, cli.UsageError(c, o.noMethod(d, args[0], typed))
		}
		types, results, names = append([]*candid.Type{}, m.Args...), m.Results, d.Names()
	}
	if isJSON {
		return o.goMethod(c, d, args[1], text)
	}

	arg, err := candid.Encode(text, types)
	if err != nil {
		return method{}, cli.UsageError(c, fmt.Errorf("argument of %s: %w", o.names.Method(args[1]), err))
	}
	m := method{arg: arg, show: func(reply []byte) string {
		if text, err := candid.DecodeAs(reply, results, names); d != nil && err == nil {
			return text
		}
		return showCandid(reply, names)
	}}
	if o.goPackage {
		m.read = goReader(results)
	}
	return m, nil
}

// resolveGoName replaces the method in args with its exported name, if it is a Go package's and is written as in the
// source. It then returns the method's reader, and otherwise nil. Other names cost no request.
func (o *argOptions) resolveGoName(ctx context.Context, c *cobra.Command, client *node.Client,
	args []string) replyReader {
	exported := metadata.ExportedName(args[1])
	if exported == args[1] {
		return nil
	}

	d, _ := o.description(ctx, c, client, args[0]) // the call itself will report the error
	if d == nil || !o.goPackage {
		return nil
	}
	args[1] = exported
	if d.Methods[exported] == nil {
		return nil
	}
	return goReader(d.Methods[exported].Results)
}

// shownArgument is the number of characters of an argument that an error quotes.
const shownArgument = 60

// notCandid returns the error for an argument that should be Candid text.
func (o *argOptions) notCandid(text, canister string) error {
	text = textfile.Shorten(strings.TrimSpace(text), shownArgument)
	switch {
	case o.goPackage:
		return fmt.Errorf("argument %q is not Candid: leave out --candid if it is JSON", text)
	case o.file != "":
		return fmt.Errorf("--file %s is not Candid, which begins with a parenthesis: leave out --candid to send its "+
			"bytes", o.file)
	}
	return wording.Errorf("argument %q is not Candid, which canister %s expects: write it in parentheses, "+
		"such as (%[1]q), or use --text", text, canister)
}

// noMethod returns the error for a method that the canister's interface lacks.
func (o *argOptions) noMethod(d *candid.Description, canister, name string) error {
	methods := cli.Escape(o.names.Join(slices.Sorted(maps.Keys(d.Methods))), "")
	if o.goPackage { // its interface is complete
		return fmt.Errorf("%s has no method %q: it has %s", canister, name, methods)
	}
	return wording.Errorf("the interface of canister %s has no method %q: it has %s; use --text or --hex to call an "+
		"undeclared method", canister, name, methods)
}

// readFile reads --file, if it is set. rest is the command line after the method.
func (o *argOptions) readFile(c *cobra.Command, rest []string) (err error) {
	if o.file == "" {
		return nil
	}
	if len(rest) > 0 {
		return cli.UsageError(c, errors.New("both ARG and --file are given"))
	}
	if o.contents, err = cli.ReadLimited(c, o.file, fsm.MaxArgBytes); err != nil {
		return fmt.Errorf("--file: %w", err)
	}
	return nil
}

// readInterface reads a canister's interface with the consistency of the call. A stale query must not wait for rounds.
func (o *argOptions) readInterface(ctx context.Context, client *node.Client, name string) (string, error) {
	if o.staleAddress != "" {
		// A replica that lags behind the installation, or is not running yet, cannot tell.
		if did, err := client.InterfaceStale(ctx, o.staleAddress, name); err == nil && did != "" {
			return did, nil
		}
	}
	return client.Interface(ctx, name)
}

// fileIsRaw reports whether --file is set, and is to be sent as it is. A Go package rejects all bytes but binary
// Candid, so any other file for it is read like ARG.
func (o *argOptions) fileIsRaw(ctx context.Context, client *node.Client, canister string) bool {
	if o.file == "" || o.candid || o.plain {
		return false
	}
	if candidjson.IsEncoded(o.contents) {
		return true
	}
	did, err := o.readInterface(ctx, client, canister)
	return err != nil || !metadata.IsInterface(did) // the call itself will report the error
}

// candidText returns the text of a Candid argument. rest is the command line after the method.
func (o *argOptions) candidText(c *cobra.Command, rest []string) (string, error) {
	switch {
	case o.file != "":
		file, err := textfile.Decode(o.contents)
		if err != nil {
			return "", fmt.Errorf("--file %s: %w", o.file, err)
		}
		return string(file), nil
	case len(rest) == 0:
		return "()", nil
	}
	text, err := application.StripBOM(rest[0])
	if err != nil {
		return "", cli.UsageError(c, fmt.Errorf("argument %w", err))
	}
	return text, nil
}

// unknownMethod encodes the argument for a method whose types are unknown; see application.CandidOrText.
func unknownMethod(c *cobra.Command, args []string) (method, error) {
	if len(args) < 3 {
		return method{show: showUnknown, hint: hintUnknown}, nil
	}
	arg, err := application.CandidOrText(args[2])
	if err != nil {
		return method{}, cli.UsageError(c, fmt.Errorf("argument %w", err))
	}
	return method{arg: arg, show: showUnknown}, nil
}

// showUnknown formats a reply as Candid if it has Candid's magic number and decodes, and as bytes otherwise.
func showUnknown(reply []byte) string {
	if bytes.HasPrefix(reply, []byte("DIDL")) {
		return showCandid(reply, nil)
	}
	return showBytes(reply)
}

// description returns the interface from --did, or else the canister's own. It returns nil if the canister has none, or
// if the request for it fails before ctx ends.
func (o *argOptions) description(ctx context.Context, c *cobra.Command, client *node.Client,
	name string) (*candid.Description, error) {
	if o.did != "" {
		return workload.ReadInterface(cli.Files(c), o.did)
	}
	did, err := o.readInterface(ctx, client, name)
	if err != nil && (ctx.Err() != nil || o.plain) {
		// No time is left for the call itself, or it needs the interface.
		return nil, &cli.ExitError{Code: cli.ExitFault,
			Err: wording.Errorf("the call was not sent: the interface of canister %s could not be read first: %w", name,
				err)}
	}
	if err != nil || did == "" {
		return nil, nil // the call itself will report the error
	}
	d, err := o.parseInterface(c, name, did)
	if err != nil {
		return nil, wording.Errorf("the interface of canister %s: %w; give another one with --did, or use "+
			"--text or --hex", name, err)
	}
	if !d.Service {
		// The .did text declares only types, no service.
		return nil, nil
	}
	return d, nil
}

// parseInterface parses the interface in the module of the canister name. For a Go package, it also notes the names
// that messages must use.
func (o *argOptions) parseInterface(c *cobra.Command, name, did string) (*candid.Description, error) {
	o.goPackage = metadata.IsInterface(did)
	o.takesJSON = metadata.TakesJSON(did)
	if o.goPackage {
		o.names = metadata.NamesOfInterface(did)
		cli.SetTerms(c, goterms.Terms{name: o.names})
	}
	return candid.Parse(did)
}

// exportedName returns the name that d has for a method, which the user may have typed as in a Go package's source.
func (o *argOptions) exportedName(d *candid.Description, typed string) string {
	if _, known := d.Methods[typed]; known || !o.goPackage {
		return typed
	}
	return metadata.ExportedName(typed)
}

// bytes returns the contents of --file, or else ARG, decoded if --hex or --base64 is set. rest is the command line
// after the method.
func (o *argOptions) bytes(c *cobra.Command, rest []string) ([]byte, error) {
	if o.file != "" {
		return o.contents, nil
	}
	if len(rest) == 0 {
		return nil, nil
	}
	var arg []byte
	var err error
	switch {
	case o.hex:
		arg, err = hex.DecodeString(strings.TrimPrefix(rest[0], "0x"))
	case o.base64:
		arg, err = base64.StdEncoding.DecodeString(rest[0])
	default:
		arg = []byte(rest[0])
	}
	if err != nil {
		return nil, cli.UsageError(c, fmt.Errorf("argument %q: %w", textfile.Shorten(rest[0], shownArgument), err))
	}
	return arg, nil
}

// showCandid formats a Candid reply. A reply that does not decode is shown as bytes.
func showCandid(reply []byte, names map[uint32]string) string {
	text, err := candid.Decode(reply, names)
	if err != nil {
		return showBytes(reply)
	}
	return text
}
