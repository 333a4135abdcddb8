package access

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Refusal is a permanent TLS handshake failure, with advice on fixing it. Its text is the same for every attempt.
type Refusal struct {
	reason string
	cause  error
}

func (r *Refusal) Error() string { return r.reason }

// Unwrap returns the error of crypto/tls or crypto/x509, if there is one.
func (r *Refusal) Unwrap() error { return r.cause }

// Explain converts a client's handshake error to a *Refusal. It returns other errors unchanged.
func Explain(err error) error {
	if failed, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return refuseCertificate(failed.UnverifiedCertificates[0], failed.Err,
			"name this cluster's ca.crt with --ca or LOCKSTEP_CA")
	}
	if speaksNoTLS(err) {
		return &Refusal{reason: "this port speaks no TLS: " +
			"call it as http://HOST:PORT without --ca and --token-file, or start the replica with --certs"}
	}
	return err
}

// speaksNoTLS reports whether err means that the peer's first bytes were not a TLS record.
func speaksNoTLS(err error) bool {
	header, ok := errors.AsType[tls.RecordHeaderError](err)
	return ok && header.Conn != nil
}

// refuseCertificate converts an error from verifying c to a *Refusal with advice. ifForeign is the advice to give if c
// is from an unknown authority.
func refuseCertificate(c *x509.Certificate, err error, ifForeign string) error {
	name := c.Subject.CommonName
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return &Refusal{expiry(invalid.Cert), err}
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return &Refusal{fmt.Sprintf("the certificate of %q is from an unknown authority, %q: %s",
			name, c.Issuer.CommonName, ifForeign), err}
	}
	if wrong, ok := errors.AsType[x509.HostnameError](err); ok {
		return &Refusal{fmt.Sprintf("the certificate of %q is not for the host %s: "+
			"use another address, or add this one with cluster certs renew DIR %q",
			name, wrong.Host, name+"="+strings.Join(append(hostsOf(c), wrong.Host), ",")), err}
	}
	return &Refusal{fmt.Sprintf("the certificate of %q cannot be used: %v", name, err), err}
}

// expiry returns the message for a certificate that is not yet valid, has expired, or expires soon.
func expiry(c *x509.Certificate) string {
	verb := "expires"
	switch now := time.Now(); {
	case now.Before(c.NotBefore):
		return fmt.Sprintf("the certificate of %q is not valid before %s: check the clocks",
			c.Subject.CommonName, date(c.NotBefore))
	case now.After(c.NotAfter):
		verb = "expired"
	}
	return fmt.Sprintf("the certificate of %q %s on %s: run cluster certs renew, and copy the new files",
		c.Subject.CommonName, verb, date(c.NotAfter))
}

func date(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }
