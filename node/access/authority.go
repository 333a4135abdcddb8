package access

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

const (
	// AuthorityLife is how long an authority's certificate is valid. No replica's certificate is valid for longer.
	AuthorityLife = 3650 * 24 * time.Hour
	// backdated is how long before its creation a certificate becomes valid, so that a machine with a slow clock
	// accepts it.
	backdated = time.Hour
)

// Authority is a certificate authority's folder: its signing key, the list of tokens, and a subfolder for each replica.
// Only one process may have it open.
type Authority struct {
	dir  string
	lock *fsutil.Lock
	key  crypto.Signer
	// trusted are the certificates of ca.crt. The first belongs to key.
	trusted []*x509.Certificate
}

// Create creates an authority without replicas or tokens, in a missing or empty folder. The caller must close it.
func Create(dir string) (*Authority, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	return locked(dir, (*Authority).create)
}

// Open opens an authority made by Create. The caller closes it.
func Open(dir string) (*Authority, error) {
	a, err := locked(dir, (*Authority).read)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%s is not the folder that cluster certs init has made: %w", dir, err)
	}
	return a, err
}

func locked(dir string, begin func(*Authority) error) (*Authority, error) {
	lock, err := fsutil.WaitLockDir(dir)
	if err != nil {
		return nil, err
	}
	a := &Authority{dir: dir, lock: lock}
	if err := begin(a); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return a, nil
}

// Close syncs the directory and releases its lock.
func (a *Authority) Close() error { return errors.Join(fsutil.SyncDir(a.dir), a.lock.Close()) }

func (a *Authority) path(names ...string) string {
	return filepath.Join(a.dir, filepath.Join(names...))
}

func (a *Authority) create() error {
	entries, err := os.ReadDir(a.dir)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(entries, func(e os.DirEntry) bool { return !fsutil.IsClutter(e.Name()) }) {
		return fmt.Errorf("%s is not empty: name a new folder, or use cluster certs add or cluster certs renew", a.dir)
	}
	var text []byte
	if a.key, text, err = newKey(); err != nil {
		return err
	}
	if err := replace(a.path(authorityKeyFile), text, secret); err != nil {
		return err
	}
	a.trusted = []*x509.Certificate{{Subject: pkix.Name{CommonName: "Lockstep authority " + rand.Text()[:8]}}}
	if err := a.Extend(); err != nil {
		return err
	}
	return a.writeTokens(nil)
}

func (a *Authority) read() error {
	key, err := readText(a.path(authorityKeyFile))
	if err != nil {
		return err
	}
	if a.trusted, err = readCertificates(a.path(AuthorityFile)); err != nil {
		return err
	}
	pair, err := tls.X509KeyPair(encodeCertificates(a.trusted[0]), key)
	if err != nil {
		return fmt.Errorf("%s is not the key of the first certificate in %s: %w",
			a.path(authorityKeyFile), AuthorityFile, err)
	}
	a.key = pair.PrivateKey.(crypto.Signer) // true of every key type that tls parses
	return nil
}

// Expires returns the expiry time of the authority's certificate.
func (a *Authority) Expires() time.Time { return a.trusted[0].NotAfter }

// Extend renews the authority's certificate for AuthorityLife from now. Its key and name do not change, so older copies
// of ca.crt work until they expire.
func (a *Authority) Extend() error {
	old := a.trusted[0]
	wanted := &x509.Certificate{Subject: old.Subject, RawSubject: old.RawSubject, SubjectKeyId: old.SubjectKeyId,
		NotBefore: time.Now().Add(-backdated), NotAfter: time.Now().Add(AuthorityLife),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign}
	signed, err := a.sign(wanted, wanted, a.key.Public())
	if err != nil {
		return err
	}
	a.trusted[0] = signed
	return replace(a.path(AuthorityFile), encodeCertificates(a.trusted...), public)
}

func (a *Authority) sign(wanted, issuer *x509.Certificate, key crypto.PublicKey) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, wanted, issuer, key, a.key)
	if err != nil {
		return nil, fmt.Errorf("sign the certificate of %s: %w", wanted.Subject.CommonName, err)
	}
	return x509.ParseCertificate(der)
}

// newKey makes a key and its PEM text. It uses P-256, since browsers accept no Ed25519.
func newKey() (crypto.Signer, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}
