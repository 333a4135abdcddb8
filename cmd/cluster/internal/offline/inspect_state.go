package offline

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
)

// stateOptions are the flags of `cluster inspect --state`.
type stateOptions struct {
	round  uint64 // 0 for the newest
	path   string
	asJSON bool
	ctl.Credentials
}

// shownStates is the output of `cluster inspect --state`.
type shownStates struct {
	Source   string         `json:"source"`
	Round    uint64         `json:"round"`
	Root     string         `json:"root"`
	Programs []shownProgram `json:"programs"`
}

// shownProgram has a canister's state, or the reason why it has none by field names.
type shownProgram struct {
	Name  string        `json:"name"`
	State *gostate.Node `json:"state,omitempty"`
	Error string        `json:"error,omitempty"`

	err error
}

// inspectState shows the state of each Go program in a source. "" is the user's running cluster.
func inspectState(c *cobra.Command, source string, o *stateOptions) error {
	return cli.WithScratch(c, func(scratch string) (err error) {
		var state *openState
		if address := o.HostPort(resolveReplica(source)); source == "" || isAddress(address) {
			state, err = openLive(c, address, o)
		} else {
			state, err = openStored(c, source, o.round, scratch)
		}
		if err != nil {
			return corruptionExit(err)
		}
		defer func() { err = errors.Join(err, state.close()) }()

		out := shownStates{Source: state.side.Path, Round: state.side.Round, Root: state.side.Root}
		for i := range state.canisters {
			shown, err := showProgram(c, &state.canisters[i], o)
			if err != nil {
				return corruptionExit(err)
			}
			out.Programs = append(out.Programs, shown)
		}
		if err := out.checkAny(); err != nil {
			return err
		}
		return out.print(c.OutOrStdout(), o.asJSON)
	})
}

// showProgram reads a canister's state at a path. Only a failure of the source is an error.
func showProgram(c *cobra.Command, canister *statesource.Canister, o *stateOptions) (shownProgram, error) {
	cli.SetStep(c, "reading the state of "+canister.Name)
	shown := shownProgram{Name: canister.Name}
	state, err := canister.Open()
	if err == nil {
		shown.State, err = state.Show(o.path, gostate.Options{Familiar: !o.asJSON})
	}

	if lacksFields(err) {
		shown.err = err
		shown.Error = err.Error()
		return shown, nil
	}
	return shown, err
}

// lacksFields reports whether err says that a sound state cannot be shown as it was asked for.
func lacksFields(err error) bool {
	return errors.Is(err, gostate.ErrNotGo) || errors.Is(err, gostate.ErrUnknownLayout) ||
		errors.Is(err, gostate.ErrTooLarge) || errors.As(err, new(*gostate.PathError))
}

// checkAny returns an error unless some program's state is shown.
func (s *shownStates) checkAny() error {
	var reasons []string
	needsBytes := false
	for _, p := range s.Programs {
		if p.State != nil {
			return nil
		}
		if !errors.Is(p.err, gostate.ErrNotGo) {
			reasons = append(reasons, p.Name+": "+p.Error)
		}
		needsBytes = needsBytes || errors.Is(p.err, gostate.ErrUnknownLayout)
	}

	const advice = "cluster diff shows the bytes in which two states differ"
	switch {
	case len(reasons) == 0:
		return fmt.Errorf("%s has no program that was built from a Go package, in round %d; %s",
			s.Source, s.Round, advice)
	case needsBytes:
		reasons = append(reasons, advice)
	}
	return errors.New(strings.Join(reasons, "; "))
}

func (s *shownStates) print(w io.Writer, asJSON bool) error {
	if asJSON {
		encoder := json.NewEncoder(w)
		encoder.SetIndent("", "  ")
		encoder.SetEscapeHTML(false)
		return encoder.Encode(s)
	}

	if _, err := cli.Printf(w, "%s, round %d, root %.16s…\n", s.Source, s.Round, s.Root); err != nil {
		return err
	}
	var text strings.Builder
	for _, p := range s.Programs {
		if p.State == nil {
			fmt.Fprintf(&text, "\n%s: %s\n", p.Name, p.Error)
			continue
		}
		fmt.Fprintf(&text, "\n%s (%s)\n", p.Name, p.State.Type)
		for _, line := range p.State.Lines(func(path string) string { return "--path " + cli.QuoteArg(path) }) {
			fmt.Fprintf(&text, "  %s\n", line)
		}
	}

	// The lines are not wrapped, so that their paths can be copied.
	_, err := io.WriteString(w, text.String())
	return err
}
