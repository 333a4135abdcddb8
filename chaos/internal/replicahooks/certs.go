package replicahooks

import (
	"crypto/tls"
	"errors"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/access"
)

// IssueCerts creates a certificate authority in dir, with a token for each client role and a certificate for each
// replica.
func IssueCerts(dir string, replicas int) (err error) {
	a, err := access.Create(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.Close()) }()
	for _, role := range []access.Role{access.Read, access.Write} {
		if _, err := a.AddToken(string(role), role); err != nil {
			return err
		}
	}
	for number := 1; number <= replicas; number++ {
		if err := a.Issue(access.Member{ID: ReplicaName(number), Expires: a.Expires()}); err != nil {
			return err
		}
	}
	return nil
}

// Credentials returns the TLS settings and the token of a client, from the folder that IssueCerts has filled. If dir is
// empty, it returns the zero value.
func Credentials(dir string, role access.Role) (node.ClientConfig, error) {
	if dir == "" {
		return node.ClientConfig{}, nil
	}
	trusted, err := access.ReadAuthorities(filepath.Join(dir, access.AuthorityFile))
	token, tokenErr := access.ReadToken(filepath.Join(dir, string(role)+".token"))
	return node.ClientConfig{TLS: &tls.Config{RootCAs: trusted, MinVersion: tls.VersionTLS13}, Token: token},
		errors.Join(err, tokenErr)
}
