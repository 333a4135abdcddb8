package ctl

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	lockstep "github.com/lockstep-raft/lockstep/client"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
)

// watchQuery is `cluster query --watch`. It uses the code of a generated client, so it fails over as a service does.
// args are NAME METHOD [ARG].
func (o *ClientOptions) watchQuery(c *cobra.Command, a *argOptions, args []string) error {
	arguments, err := a.jsonText(c, args[2:])
	if err != nil {
		return err
	}
	client, err := o.generatedClient(c, args[0])
	if err != nil {
		return err
	}
	defer client.Close()

	interrupted, forget := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer forget()
	ctx, giveUp := context.WithCancel(interrupted)
	defer giveUp()
	timeout := time.AfterFunc(o.timeout, giveUp)
	defer timeout.Stop()

	cli.SetStep(c, "waiting for the cluster, up to "+timeoutText(c, o.timeout))
	what := cli.Escape(fmt.Sprintf("watch %s of %s", args[1], args[0]), "")
	body, err := o.watchBody(ctx, c, args, arguments)
	if err != nil && interrupted.Err() == nil {
		return fmt.Errorf("%s: no answer within %s: %s", what, timeoutText(c, o.timeout), cli.Escape(err.Error(), ""))
	}

	hasAnswer := false
	var unprinted error
	err = lockstep.WatchJSON(ctx, client, args[1], body, func(answer lockstep.Answer) bool {
		timeout.Stop()
		hasAnswer = true
		cli.SetStep(c, "")
		unprinted = o.printAnswer(c, answer)
		return unprinted == nil
	})

	switch {
	case unprinted != nil && !errors.Is(unprinted, syscall.EPIPE):
		return fmt.Errorf("%s: %w", what, unprinted)
	case err == nil || interrupted.Err() != nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("%s: no answer within %s: %w", what, timeoutText(c, o.timeout), err)
	case hasAnswer:
		return &cli.ExitError{Code: cli.ExitBad, Err: fmt.Errorf("%s has ended: %s", what, cli.Escape(err.Error(), ""))}
	}
	return fmt.Errorf("%s: %s", what, cli.Escape(err.Error(), ""))
}

// watchBody returns the arguments in text as a client sends them, with durations in nanoseconds. args are NAME METHOD.
// It returns an error only if ctx has ended. After another failure it returns text, and the watch reports the cause.
func (o *ClientOptions) watchBody(ctx context.Context, c *cobra.Command, args []string, text string) ([]byte, error) {
	unchanged := []byte(text)
	if !strings.Contains(text, `"`) { // it has no duration, so the interface is not needed
		return unchanged, nil
	}
	addresses, _ := o.Addresses(c) // generatedClient has validated them
	client, err := o.clientOf(c, addresses)
	if err != nil {
		return unchanged, nil
	}
	defer client.Close()

	var a argOptions
	d, err := a.description(ctx, c, client, args[0])
	if err != nil && ctx.Err() != nil {
		return nil, err
	}
	if d == nil || !a.goPackage {
		return unchanged, nil
	}
	m := d.Methods[a.exportedName(d, args[1])]
	if m == nil {
		return unchanged, nil
	}

	body, err := candidjson.ForCommand(text, m.Args)
	if err != nil {
		return unchanged, nil
	}
	return body, nil
}

// jsonText returns ARG or the text of --file, or "" without either. rest is the command line after the method.
func (o *argOptions) jsonText(c *cobra.Command, rest []string) (string, error) {
	if err := o.readFile(c, rest); err != nil || (len(rest) == 0 && o.file == "") {
		return "", err
	}
	return o.candidText(c, rest)
}

// printAnswer prints one line.
func (o *ClientOptions) printAnswer(c *cobra.Command, answer lockstep.Answer) error {
	if o.JSON {
		return cli.PrintJSON(c, answer)
	}
	line := string(answer.Result)
	if answer.Result == nil {
		line = answer.Outcome + ": " + cli.Escape(strings.TrimPrefix(answer.Error, "panic: "), "")
	}
	_, err := fmt.Fprintln(c.OutOrStdout(), line)
	return err
}

// generatedClient returns a client for a Go package, with the command's addresses and credentials.
func (o *ClientOptions) generatedClient(c *cobra.Command, program string) (*lockstep.Client, error) {
	addresses, err := o.Addresses(c)
	if err != nil {
		return nil, err
	}
	own, err := o.clientConfig(c, addresses)
	if err != nil {
		return nil, err
	}

	sockets := &http.Transport{DialContext: own.Dial, TLSClientConfig: own.TLS, TLSHandshakeTimeout: o.timeout}
	if own.Dial == nil {
		sockets.DialContext = (&net.Dialer{Timeout: o.timeout}).DialContext
	}
	scheme := "http://"
	if own.TLS != nil {
		scheme = "https://"
		own.TLS.MinVersion = tls.VersionTLS13
	}

	config := lockstep.Config{Token: own.Token, HTTPClient: &http.Client{Transport: sockets}}
	for _, address := range addresses {
		config.URLs = append(config.URLs, scheme+address)
	}
	client, err := lockstep.New(config, lockstep.Program{Name: program})
	if err != nil {
		return nil, cli.UsageError(c, fmt.Errorf("--node: %w", err))
	}
	return client, nil
}
