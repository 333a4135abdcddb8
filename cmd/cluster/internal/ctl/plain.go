package ctl

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/goprogram/candidjson"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
	"github.com/lockstep-raft/lockstep/internal/guest/codec"
	"github.com/lockstep-raft/lockstep/node"
)

// plainMethod is argOptions.method for --plain. It makes the message that /v2/json would make.
func (o *argOptions) plainMethod(ctx context.Context, c *cobra.Command, client *node.Client,
	args []string) (method, error) {
	did, err := o.readInterface(ctx, client, args[0])
	switch {
	case err != nil:
		return method{}, fmt.Errorf("the call was not sent: read the methods of %s: %w", args[0], err)
	case !metadata.IsInterface(did):
		return method{}, fmt.Errorf("the cluster has no Go package %q, which --plain needs: see cluster list", args[0])
	case !metadata.TakesJSON(did):
		return method{}, fmt.Errorf("an earlier release has built %s: upgrade it, or leave out --plain", args[0])
	}

	d, err := o.parseInterface(c, args[0], did)
	if err != nil {
		return method{}, fmt.Errorf("the list of methods in the module of %s is invalid: %w", args[0], err)
	}
	typed := args[1]
	args[1] = o.exportedName(d, typed)
	if d.Methods[args[1]] == nil {
		return method{}, cli.UsageError(c, o.noMethod(d, args[0], typed))
	}

	var text string
	if len(args) > 2 || o.file != "" {
		if text, err = o.candidText(c, args[2:]); err != nil {
			return method{}, err
		}
	}
	arg, _, err := candidjson.ForModule(d, args[1], []byte(text))
	if err != nil {
		return method{}, cli.UsageError(c, fmt.Errorf("argument of %s: %w", o.names.Method(args[1]), err))
	}

	return method{arg: arg, show: func(message []byte) string {
		reply, _ := codec.ParseJSONReply(message)
		return string(reply.Text)
	}}, nil
}

// plainFailure returns the error for a call with --plain that finish would take for a success or a panic, or else nil.
func plainFailure(end outcome) *cli.ExitError {
	r := end.response
	switch reply, isJSON := codec.ParseJSONReply(r.Reply); {
	case r.Status == fsm.StatusRejected: // a method cannot reject
		return &cli.ExitError{Code: cli.ExitFault, Err: fmt.Errorf("%s: it did not happen: %s", end.what, r.Text)}
	case r.Status != fsm.StatusReplied && r.Status != fsm.StatusNoReply:
		return nil
	case !isJSON:
		return &cli.ExitError{Code: cli.ExitUndecided,
			Err: fmt.Errorf("%s: it ran in round %d, but its result is lost", end.what, r.Round)}
	case reply.Failed:
		return &cli.ExitError{Code: cli.ExitBad, Reply: true,
			Err: fmt.Errorf("%s", cli.Escape(string(reply.Text), ""))}
	}
	return nil
}
