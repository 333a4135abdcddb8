package client

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
)

// bearerToken is the token that a client sends.
type bearerToken struct {
	file string // or "", if the token never changes

	mu   sync.Mutex
	text string
}

// load takes the configured token, or else that of the environment if a URL has TLS.
func (t *bearerToken) load(configured string, hasTLS bool) (err error) {
	t.text = configured
	if configured == "" && hasTLS {
		t.text = strings.TrimSpace(os.Getenv("LOCKSTEP_TOKEN"))
		t.file = os.Getenv("LOCKSTEP_TOKEN_FILE")
	}
	if t.file != "" {
		if t.text, err = readToken(t.file); err != nil {
			return fmt.Errorf("LOCKSTEP_TOKEN_FILE: %w", err)
		}
	}

	if !isValidToken(t.text) {
		return errors.New("invalid token: want one word of ASCII")
	}
	return nil
}

// reload reads the file again, and returns the token. It keeps the old one while the file is being replaced.
func (t *bearerToken) reload() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.file != "" {
		if text, _ := readToken(t.file); text != "" && isValidToken(text) {
			t.text = text
		}
	}
	return t.text
}

// of returns the token to send to a replica, or "".
func (t *bearerToken) of(to *replica) string {
	if !to.getsToken {
		return ""
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text
}

func readToken(path string) (string, error) {
	text, err := os.ReadFile(path)
	return strings.TrimSpace(strings.TrimPrefix(string(text), "\ufeff")), err
}

func isValidToken(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' })
}

// tokenHeader returns a new header, which has the token unless that is empty.
func tokenHeader(token string) http.Header {
	header := http.Header{}
	if token != "" {
		header.Set("Authorization", "Bearer "+token)
	}
	return header
}
