package access

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// The file names of an authority and of a replica. They match those of a Kubernetes TLS secret.
const (
	AuthorityFile    = "ca.crt"
	TokensFile       = "tokens"
	authorityKeyFile = "ca.key"
	certificateFile  = "tls.crt"
	keyFile          = "tls.key"
	tokenSuffix      = ".token"
)

const (
	maxFileBytes = 1 << 20

	secret os.FileMode = 0o600
	public os.FileMode = 0o644
)

// readText reads a text file and converts it to UTF-8.
func readText(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxFileBytes+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxFileBytes {
		return nil, fmt.Errorf("%s is larger than %d bytes: it holds no certificate, key or token", path, maxFileBytes)
	}
	if text, err = textfile.Decode(text); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

// replace writes a file atomically, with exactly the given mode.
func replace(path string, content []byte, mode os.FileMode) error {
	return fsutil.Replace(path, mode, func(f *os.File) error {
		_, err := f.Write(content)
		return errors.Join(err, f.Chmod(mode))
	})
}

// readCertificates reads a PEM file with at least one certificate.
func readCertificates(path string) ([]*x509.Certificate, error) {
	text, err := readText(path)
	if err != nil {
		return nil, err
	}
	return parseCertificates(path, text)
}

func parseCertificates(path string, text []byte) (found []*x509.Certificate, err error) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		found = append(found, c)
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("%s holds no certificate in PEM form", path)
	}
	return found, nil
}

func encodeCertificates(list ...*x509.Certificate) (text []byte) {
	for _, c := range list {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return text
}

func poolOf(list []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range list {
		pool.AddCert(c)
	}
	return pool
}

// ReadAuthorities reads the certificates that a client trusts.
func ReadAuthorities(path string) (*x509.CertPool, error) {
	list, err := readCertificates(path)
	return poolOf(list), err
}
