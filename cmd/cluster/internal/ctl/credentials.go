package ctl

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/access"
)

// The environment variables for --ca and --token-file. No flag takes the token itself, because other users can read a
// command line.
const (
	caVariable        = "LOCKSTEP_CA"
	tokenFileVariable = "LOCKSTEP_TOKEN_FILE"
	tokenVariable     = "LOCKSTEP_TOKEN"
)

// Credentials holds the flags for connecting to a cluster that uses TLS.
type Credentials struct {
	ca, tokenFile string
	// plain and https record whether any address began with http:// or https://. If plain is set, the environment
	// variables for TLS and the token are ignored.
	plain, https bool
}

func (o *Credentials) RegisterCredentials(c *cobra.Command) {
	c.Flags().StringVar(&o.ca, "ca", "",
		"connect with TLS, and trust the CA certificate in this file (default: $"+caVariable+")")
	c.Flags().StringVar(&o.tokenFile, "token-file", "",
		"file with the access token, if the cluster requires "+
			"one (default: $"+tokenFileVariable+", or the token in $"+tokenVariable+")")
}

// HostPort returns address without its http:// or https:// prefix, and records in o which of the two it had.
func (o *Credentials) HostPort(address string) string {
	address, plain := strings.CutPrefix(address, "http://")
	address, https := strings.CutPrefix(address, "https://")
	o.plain, o.https = o.plain || plain, o.https || https
	return strings.TrimSuffix(address, "/")
}

// Secure adds TLS and the token, if the flags, addresses or environment ask for them, to a client's configuration. With
// an http:// address it adds neither, and fails if the command line asks for them too.
func (o *Credentials) Secure(config *node.ClientConfig) (err error) {
	if o.plain {
		if o.https || o.ca != "" || o.tokenFile != "" {
			return errors.New("an http:// address, like the cluster of cluster up, has no TLS: " +
				"it goes with neither https://, --ca nor --token-file")
		}
		return nil
	}
	config.Token = strings.TrimSpace(os.Getenv(tokenVariable))
	if path := cmp.Or(o.tokenFile, os.Getenv(tokenFileVariable)); path != "" {
		if config.Token, err = access.ReadToken(path); err != nil {
			return fmt.Errorf("--token-file or %s: %w", tokenFileVariable, err)
		}
	}
	ca := cmp.Or(o.ca, os.Getenv(caVariable))
	if ca != "" || o.https || config.Token != "" {
		config.TLS = &tls.Config{} // trusts the system's authorities
	}
	if ca != "" {
		if config.TLS.RootCAs, err = access.ReadAuthorities(ca); err != nil {
			return fmt.Errorf("--ca or %s: %w", caVariable, err)
		}
	}
	return nil
}

// reread updates the result of Secure from the files of the token and the authority, and reports any change.
// A file that cannot be read changes nothing, since it may be in the middle of its replacement.
func (o *Credentials) reread(config *node.ClientConfig) (hasChanged bool) {
	if config.TLS == nil {
		return false
	}
	if path := cmp.Or(o.tokenFile, os.Getenv(tokenFileVariable)); isRegularFile(path) {
		if token, err := access.ReadToken(path); err == nil && token != config.Token {
			config.Token = token
			hasChanged = true
		}
	}
	if path := cmp.Or(o.ca, os.Getenv(caVariable)); isRegularFile(path) {
		if roots, err := access.ReadAuthorities(path); err == nil && !roots.Equal(config.TLS.RootCAs) {
			config.TLS = &tls.Config{RootCAs: roots}
			hasChanged = true
		}
	}
	return hasChanged
}

// isRegularFile reports false for a pipe, which can be read only once.
func isRegularFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// denied reports whether a request for status or logs failed because of TLS or the token, which a retry cannot fix. A
// TLS port answers a plain request with 400.
func denied(err error) bool {
	_, handshake := errors.AsType[*access.Refusal](err)
	failed, ok := errors.AsType[*node.CallError](err)
	return handshake || ok && (failed.Code == http.StatusUnauthorized || failed.Code == http.StatusBadRequest)
}

// lockedOut reports whether no replica returned its status and at least one denied access.
func (s clusterStatus) lockedOut() bool {
	return !slices.ContainsFunc(s, func(r replicaStatus) bool { return r.Status != nil }) &&
		slices.ContainsFunc(s, func(r replicaStatus) bool { return r.denied })
}

// accessTroubles returns the replicas' warnings about an unprotected Raft port or about their certificates.
func (s clusterStatus) accessTroubles() (lines []string) {
	for _, r := range s {
		if r.Status == nil {
			continue
		}
		for _, warning := range r.Status.AccessWarnings {
			lines = append(lines, "warning: "+r.ID+": "+warning)
		}
	}
	return lines
}
