package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"
)

// Config says how to reach a cluster. The zero value takes its settings from the environment.
type Config struct {
	// URLs are those of the replicas, such as http://127.0.0.1:8000. The default is the list in $LOCKSTEP_URL, with
	// commas between them.
	URLs []string
	// Program is the name under which the program is installed. The default is DefaultProgram.
	Program string
	// Token is sent to every URL. Without it, https URLs get the token in the file $LOCKSTEP_TOKEN_FILE, which is read
	// again after a denial, or else $LOCKSTEP_TOKEN.
	Token string
	// HTTPClient sends the requests, and must not repeat them by itself. The default trusts the certificate in the
	// file $LOCKSTEP_CA, or else the system's authorities, and has at most 256 calls under way.
	//
	// With a Transport other than an *http.Transport, the client sends no probes. It then takes a call 10 s to leave a
	// replica that is frozen, and not 2 s. Frequent calls share one request only with an *http.Transport, and without a
	// Timeout.
	HTTPClient *http.Client
	// WatchTimeout ends a watch with ErrCutOff once it has not heard from a leader for this long, so that a worker can
	// tell an outage from an answer that does not change. It is at least a second, and should outlast an election. With
	// zero, a watch waits for the cluster until its context ends.
	WatchTimeout time.Duration
}

const (
	maxCalls       = 256 // each may take a connection, and so one of a replica's file descriptors
	connectTimeout = 10 * time.Second
)

// Client calls a program's methods by name. It is safe for concurrent use.
type Client struct {
	program     Program
	http        http.Client
	router      *replicaRouter
	credentials bearerToken
	// callSlots has a value for each call under way. It is nil with the user's HTTPClient.
	callSlots chan struct{}
	// firstPolls has a value for each watch whose first poll is under way.
	firstPolls chan struct{}
	// firstContact is that of all first polls, since they wait for each other.
	firstContact contact
	pollConns    pollConnections
	watchTimeout time.Duration
	// lifetime ends when the client is closed.
	lifetime    context.Context
	endLifetime context.CancelFunc

	mu   sync.Mutex
	idle []*session
}

// New returns a client. It does not connect yet.
func New(config Config, program Program) (*Client, error) {
	program.Name = cmp.Or(config.Program, program.Name)
	c := &Client{program: program, router: &replicaRouter{}, firstPolls: make(chan struct{}, maxFirstPolls)}

	c.watchTimeout = config.WatchTimeout
	if c.watchTimeout != 0 && c.watchTimeout < time.Second {
		return nil, fmt.Errorf("invalid WatchTimeout %v: want at least 1s, or 0 for none", c.watchTimeout)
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
		if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
			return nil, fmt.Errorf("invalid URL %q of a replica: want http://HOST:PORT or https://HOST:PORT", text)
		}
		hasTLS = hasTLS || u.Scheme == "https"

		// The environment's token may be meant for another cluster.
		r := &replica{url: strings.TrimRight(text, "/"), getsToken: config.Token != "" || u.Scheme == "https"}
		c.router.replicas = append(c.router.replicas, r)
	}
	c.router.current = c.router.replicas[0]

	err := c.credentials.load(config.Token, hasTLS)
	if err != nil {
		return nil, err
	}
	if config.HTTPClient != nil {
		c.http = *config.HTTPClient
	} else if c.http.Transport, err = newTransport(hasTLS); err != nil {
		return nil, err
	} else {
		c.callSlots = make(chan struct{}, maxCalls)
	}

	// A replica never redirects, and a redirect could take the token to a URL without TLS.
	c.http.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

	c.lifetime, c.endLifetime = context.WithCancel(context.Background())
	c.router.probe = c.sendProbe
	return c, nil
}

// Close ends the calls and watches under way, and closes the connections, except those of Config.HTTPClient.
// Later calls get ErrRefused.
func (c *Client) Close() {
	c.endLifetime()
	if c.callSlots != nil {
		c.http.CloseIdleConnections()
	}
	c.pollConns.closeAll()
}

func newTransport(hasTLS bool) (*http.Transport, error) {
	// net/http goes on with a connection whose request has been canceled, so only these timeouts free its socket.
	t := &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: connectTimeout}).DialContext,
		TLSHandshakeTimeout: connectTimeout,
		MaxIdleConnsPerHost: maxCalls,
		IdleConnTimeout:     time.Minute,
	}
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
