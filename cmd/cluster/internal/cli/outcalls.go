package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/node/outcall"
)

// Outcalls are the flags that say where the responses to canisters' HTTP outcalls come from.
type Outcalls struct {
	Allow []string
	File  string
	// Answers is the content of File, after Open.
	Answers []byte
}

// Register adds both flags to c.
func (o *Outcalls) Register(c *cobra.Command) {
	c.Flags().StringArrayVar(&o.Allow, "allow-outcall", nil,
		"let programs send HTTP requests (outcalls) to this `HOST:PORT` (repeatable; default: none)")
	o.RegisterFile(c)
}

// RegisterFile adds only --outcalls, for commands whose canisters may not reach the network.
func (o *Outcalls) RegisterFile(c *cobra.Command) {
	c.Flags().StringVar(&o.File, "outcalls", "",
		"answer programs' HTTP requests (outcalls) from this JSON Lines `file`; none is sent to the network "+
			"(format: docs/internet-computer/outcalls.md)")
}

// Open checks the flags and reads the file.
func (o *Outcalls) Open(c *cobra.Command) (err error) {
	for _, host := range o.Allow {
		if _, err := outcall.ParseHost(host); err != nil {
			return fmt.Errorf("--allow-outcall: %w", err)
		}
	}
	switch {
	case o.File == "":
		return nil
	case len(o.Allow) > 0:
		return errors.New("--allow-outcall and --outcalls: choose one")
	case o.File == "-":
		return errors.New("--outcalls needs a file, not standard input: replicas read it at each start")
	}
	if o.Answers, err = ReadLimited(c, o.File, outcall.MaxFileBytes); err != nil {
		return fmt.Errorf("--outcalls: %w", err)
	}
	if _, err := outcall.ParseAnswers(o.Answers); err != nil {
		return fmt.Errorf("--outcalls %s: %w", o.File, err)
	}
	return nil
}

// Args returns the flags as arguments for another command in the same working directory.
func (o *Outcalls) Args() (args []string) {
	for _, host := range o.Allow {
		args = append(args, "--allow-outcall", host)
	}
	if o.File != "" {
		args = append(args, "--outcalls", o.File)
	}
	return args
}

// Text returns the flags as command-line text, with a leading space.
func (o *Outcalls) Text() (text string) {
	for _, arg := range o.Args() {
		text += " " + QuoteArg(arg)
	}
	return text
}
