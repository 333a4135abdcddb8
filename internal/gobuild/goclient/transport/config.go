package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Config says how to reach a cluster. The zero value takes its settings from the environment.
type Config struct {
	// URLs are those of the replicas, such as http://127.0.0.1:8000. The default is the list in $LOCKSTEP_URL, with
	// commas between them.
	URLs []string
	// Program is the name under which the program is installed. The default is DefaultProgram.
	Program string
	// Token is sent to every URL. Without it, https URLs get the token in the file $LOCKSTEP_TOKEN_FILE, or else
	// $LOCKSTEP_TOKEN.
	Token string
	// HTTPClient sends the requests, and must not repeat them by itself. The default trusts the certificate in the
	// file $LOCKSTEP_CA, or else the system's authorities.
	HTTPClient *http.Client
}

// Client calls the program. It is safe for concurrent use, and a process needs only one.
//
// A call tries one replica after the other, until it has a result or its context ends. So give the context a deadline.
// An update runs at most once, however often it is sent.
type Client struct {
	replicas []replica
	program  string
	http     http.Client
	current  atomic.Uint32 // the index of the replica to try first

	mu   sync.Mutex
	idle []*session
}

type replica struct{ url, token string }

// New returns a client. It does not connect yet.
func New(config Config) (*Client, error) {
	c := &Client{program: config.Program}
	if c.program == "" {
		c.program = DefaultProgram
	}

	urls := config.URLs
	if len(urls) == 0 {
		urls = strings.Fields(strings.ReplaceAll(os.Getenv("LOCKSTEP_URL"), ",", " "))
	}
	if len(urls) == 0 {
		return nil, errors.New("no replica to call: set LOCKSTEP_URL as cluster up prints it, or Config.URLs")
	}

	hasTLS := false
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return nil, fmt.Errorf("invalid URL %q of a replica: want http://HOST:PORT or https://HOST:PORT", text)
		}
		r := replica{url: strings.TrimRight(text, "/"), token: config.Token}
		if u.Scheme == "https" && r.token == "" { // the environment may be meant for another cluster
			if r.token, err = environmentToken(); err != nil {
				return nil, err
			}
		}
		if strings.ContainsFunc(r.token, func(r rune) bool { return r <= ' ' || r > '~' }) {
			return nil, errors.New("invalid token: want one word of ASCII")
		}
		hasTLS = hasTLS || u.Scheme == "https"
		c.replicas = append(c.replicas, r)
	}

	var err error
	if config.HTTPClient != nil {
		c.http = *config.HTTPClient
	} else if c.http.Transport, err = newTransport(hasTLS); err != nil {
		return nil, err
	}

	// A replica never redirects, and a redirect could take the token to a URL without TLS.
	c.http.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return c, nil
}

func environmentToken() (string, error) {
	token := os.Getenv("LOCKSTEP_TOKEN")
	if path := os.Getenv("LOCKSTEP_TOKEN_FILE"); path != "" {
		text, err := os.ReadFile(path)
		if err != nil {
			return "", fmt.Errorf("LOCKSTEP_TOKEN_FILE: %w", err)
		}
		token = strings.TrimPrefix(string(text), "\ufeff")
	}
	return strings.TrimSpace(token), nil
}

func newTransport(hasTLS bool) (*http.Transport, error) {
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: 256, IdleConnTimeout: time.Minute}
	path := os.Getenv("LOCKSTEP_CA")
	if path == "" || !hasTLS {
		return t, nil
	}

	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("LOCKSTEP_CA: %w", err)
	}
	t.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
	if !t.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(strings.TrimPrefix(string(text), "\ufeff"))) {
		return nil, fmt.Errorf("LOCKSTEP_CA: %s has no certificate in PEM", path)
	}
	return t, nil
}
