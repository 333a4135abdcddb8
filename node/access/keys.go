package access

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// lookEvery is the interval at which the files are polled. A change takes effect at the second poll that sees it.
	lookEvery = 500 * time.Millisecond
	// warnBefore is how long before a certificate's expiry warnings start, capped at a third of its validity period.
	warnBefore = 30 * 24 * time.Hour
)

// Files holds the paths of a replica's keys.
type Files struct {
	// ID is the replica's name, and Dir the directory with its ca.crt, tls.crt and tls.key.
	ID, Dir string
	// Tokens is the path of the token list; "" gives every client the role Write.
	Tokens string
}

// Keys are a running replica's certificate, the authorities that it trusts, and the tokens that it accepts.
type Keys struct {
	files    Files
	identity watched[identity]
	tokens   watched[map[digest]*Token]
	// conns has each open *Conn as a key.
	conns sync.Map
}

// identity holds the parsed files of Files.Dir: the replica's certificate and key, and the authorities that it trusts.
type identity struct {
	own     tls.Certificate
	trusted []*x509.Certificate
	pool    *x509.CertPool
	// first is the certificate in the replica's own chain that expires first.
	first *x509.Certificate
}

// Load reads a replica's files. It refuses a certificate that the other replicas would refuse.
func Load(files Files) (*Keys, error) {
	k := &Keys{files: files}
	err := k.identity.begin(files.parseIdentity,
		files.path(AuthorityFile), files.path(certificateFile), files.path(keyFile))
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w: name the replica's own folder, DIR/%s of cluster certs", err, files.ID)
	}
	if err != nil {
		return nil, fmt.Errorf("certificates of replica %s: %w", files.ID, err)
	}
	if files.Tokens != "" {
		if err := k.tokens.begin(files.parseTokens, files.Tokens); err != nil {
			return nil, fmt.Errorf("tokens: %w", err)
		}
	}
	return k, nil
}

func (f Files) path(name string) string { return filepath.Join(f.Dir, name) }

func (f Files) parseIdentity(texts []string) (*identity, error) {
	authorityText, chainText, keyText := []byte(texts[0]), []byte(texts[1]), []byte(texts[2])
	trusted, err := parseCertificates(f.path(AuthorityFile), authorityText)
	if err != nil {
		return nil, err
	}
	chain, err := parseCertificates(f.path(certificateFile), chainText)
	if err != nil {
		return nil, err
	}
	id := &identity{trusted: trusted, pool: poolOf(trusted)}
	if id.own, err = tls.X509KeyPair(chainText, keyText); err != nil {
		return nil, fmt.Errorf("%s is not the key of %s: %w", f.path(keyFile), certificateFile, err)
	}
	if name := chain[0].Subject.CommonName; name != f.ID {
		return nil, fmt.Errorf("%s is the certificate of %q: each replica needs its own, which cluster certs add makes",
			f.path(certificateFile), name)
	}
	if _, err = id.verify(chain, x509.ExtKeyUsageClientAuth); err == nil {
		chain, err = id.verify(chain, x509.ExtKeyUsageServerAuth)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.path(certificateFile), err)
	}
	id.own.Leaf = chain[0]
	id.first = slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	return id, nil
}

func (f Files) parseTokens(texts []string) (*map[digest]*Token, error) {
	tokens, err := parseTokens(f.Tokens, texts[0])
	byDigest := map[digest]*Token{}
	for _, t := range tokens {
		byDigest[t.digest] = &t
	}
	return &byDigest, err
}

// verify checks the certificates that a replica has presented, leaf first, and returns the chain to a trusted
// authority.
func (id *identity) verify(shown []*x509.Certificate, use x509.ExtKeyUsage) ([]*x509.Certificate, error) {
	chains, err := shown[0].Verify(x509.VerifyOptions{Roots: id.pool, Intermediates: poolOf(shown[1:]),
		KeyUsages: []x509.ExtKeyUsage{use}})
	if err != nil {
		return nil, refuseCertificate(shown[0], err, "all replicas need their files from one folder of cluster certs")
	}
	return chains[0], nil
}

// Watch reloads changed files until ctx is done, and closes connections whose token or authority is no longer valid.
// It logs each change and each new warning.
func (k *Keys) Watch(ctx context.Context, logger *slog.Logger) {
	ticker := time.NewTicker(lookEvery)
	defer ticker.Stop()
	var warned []string
	for {
		warnings := k.Warnings()
		for _, w := range warnings {
			if !slices.Contains(warned, w) {
				logger.Warn(w)
			}
		}
		warned = warnings
		select {
		case <-ticker.C:
			k.look(logger)
		case <-ctx.Done():
			return
		}
	}
}

func (k *Keys) look(logger *slog.Logger) {
	if k.identity.look() {
		logger.Info("new certificates are in use", "expires", date(k.Expires()))
	}
	if k.tokens.look() {
		logger.Info("a new list of tokens is in use", "tokens", len(*k.tokens.Load()))
	}
	for c := range k.conns.Range {
		if c := c.(*Conn); c.withdrawn() {
			c.Abort()
		}
	}
}

// Expires returns the expiry time of the replica's certificate, or of its authority's if that is earlier.
func (k *Keys) Expires() time.Time { return k.identity.Load().first.NotAfter }

// Covers reports whether the replica's certificate is valid for a host.
func (k *Keys) Covers(host string) bool {
	return k.identity.Load().own.Leaf.VerifyHostname(host) == nil
}

// Warnings returns the problems that need the operator's attention: a certificate near expiry, or an invalid file.
func (k *Keys) Warnings() (lines []string) {
	c := k.identity.Load().first
	if left := time.Until(c.NotAfter); left < min(warnBefore, c.NotAfter.Sub(c.NotBefore)/3) {
		lines = append(lines, expiry(c))
	}
	for _, fault := range []*atomic.Pointer[error]{&k.identity.fault, &k.tokens.fault} {
		if err := fault.Load(); err != nil {
			lines = append(lines,
				fmt.Sprintf("a changed file cannot be used, so the earlier content stays in use: %v", *err))
		}
	}
	return lines
}
