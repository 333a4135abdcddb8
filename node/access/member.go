package access

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

// SiteSuffix follows a canister's name in the host name of its web site when TLS is enabled. The plain suffix
// .localhost would not work, because browsers do not accept a wildcard certificate for *.localhost.
const SiteSuffix = ".canister.localhost"

// loopbackHosts are added to every replica's certificate, so that clients can reach the replica through a loopback
// address, from its own machine or through a tunnel.
var loopbackHosts = []string{"localhost", "*" + SiteSuffix, "127.0.0.1", "::1"}

var (
	namePattern = regexp.MustCompile(`^[\w-][\w.-]{0,63}$`)
	hostPattern = regexp.MustCompile(`^(\*\.)?([\w-]+\.)*[\w-]*[a-zA-Z][\w-]*$`)
)

// Member describes a replica's certificate.
type Member struct {
	ID string `json:"id"`
	// Hosts are the names and IP addresses by which clients call the replica, besides those of loopback.
	Hosts   []string  `json:"hosts"`
	Expires time.Time `json:"expires"`
}

// validateName checks the name of a replica or token, which is also used as a file name.
func validateName(name string) error {
	if !namePattern.MatchString(name) {
		return fmt.Errorf("name %q must have 1 to 64 letters, digits, dashes, underscores and dots, and no dot first",
			name)
	}
	return nil
}

// Validate reports all invalid fields.
func (m Member) Validate() error {
	err := validateName(m.ID)
	if slices.Contains([]string{AuthorityFile, authorityKeyFile, TokensFile}, m.ID) ||
		strings.HasSuffix(m.ID, tokenSuffix) {
		err = fmt.Errorf("%q names a file of the authority: give the replica another name", m.ID)
	}
	for _, host := range m.Hosts {
		if ip := net.ParseIP(host); ip.IsUnspecified() || ip == nil && !hostPattern.MatchString(host) {
			err = errors.Join(err, fmt.Errorf("host %q of %s must be a name or an IP address "+
				"by which clients call it, without a port", host, m.ID))
		}
	}
	return err
}

// Issue writes a replica's folder: a new key, its certificate, and copies of the authority's certificate and the token
// list.
func (a *Authority) Issue(m Member) error {
	if err := m.Validate(); err != nil {
		return err
	}
	tokens, err := a.Tokens()
	if err != nil {
		return err
	}
	key, keyText, err := newKey()
	if err != nil {
		return err
	}
	signed, err := a.sign(m.certificate(), a.trusted[0], key.Public())
	if err != nil {
		return err
	}
	if err := os.MkdirAll(a.path(m.ID), 0o700); err != nil {
		return err
	}
	return errors.Join(
		replace(a.path(m.ID, AuthorityFile), encodeCertificates(a.trusted...), public),
		replace(a.path(m.ID, TokensFile), encodeTokens(tokens), public),
		replace(a.path(m.ID, keyFile), keyText, secret),
		replace(a.path(m.ID, certificateFile), encodeCertificates(signed), public))
}

func (m Member) certificate() *x509.Certificate {
	c := &x509.Certificate{Subject: pkix.Name{CommonName: m.ID},
		NotBefore: time.Now().Add(-backdated), NotAfter: m.Expires, BasicConstraintsValid: true,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	for _, host := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.Hosts, loopbackHosts)))) {
		if ip := net.ParseIP(host); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, host)
		}
	}
	return c
}

// Members lists the replicas that have a certificate in the authority's folder, sorted by ID.
func (a *Authority) Members() ([]Member, error) {
	entries, err := os.ReadDir(a.dir)
	members := []Member{}
	for _, e := range entries {
		if !e.IsDir() {
			continue
		}
		chain, err := readCertificates(a.path(e.Name(), certificateFile))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, err
		}
		members = append(members, Member{ID: e.Name(), Hosts: hostsOf(chain[0]), Expires: chain[0].NotAfter})
	}
	return members, err
}

// hostsOf lists a certificate's hosts, except the loopback hosts.
func hostsOf(c *x509.Certificate) []string {
	hosts := append([]string{}, c.DNSNames...)
	for _, ip := range c.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return slices.DeleteFunc(hosts, func(h string) bool { return slices.Contains(loopbackHosts, h) })
}
