package leaderproxy

import (
	"context"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"syscall"
	"time"
)

// Direct describes a proxy that hides no fault from its client.
type Direct struct {
	// Replicas has the replicas' client addresses, and Fronts the proxy's address for each. The caller must reserve
	// those, since a front does not always listen.
	Replicas, Fronts []string
	// Seed decides how many replies are lost, and how.
	Seed uint64
	// Note receives a sentence about each trouble that the client has met at a replica, which counts from 1. It is
	// called concurrently.
	Note func(replica int, text string)
}

// probeInterval is the time between two checks of whether a replica accepts connections.
const probeInterval = 50 * time.Millisecond

// front serves the address that stands for one replica.
type front struct {
	*Proxy
	*Direct
	number int // of the replica, from 1
	losses *losses
	server *http.Server
}

// ServeDirect is like Serve, with an address for each replica.
func ServeDirect(d Direct, wrap func(http.Handler) http.Handler) (*Proxy, error) {
	p, ctx := newProxy()
	p.open = map[callKey]openCall{}
	losses := newLosses(d.Seed)

	for i := range d.Replicas {
		f := &front{Proxy: p, Direct: &d, number: i + 1, losses: losses}
		quiet := log.New(io.Discard, "", 0) // broken connections are expected
		reverse := &httputil.ReverseProxy{Rewrite: func(*httputil.ProxyRequest) {}, Transport: f, FlushInterval: -1,
			ErrorLog: quiet, ErrorHandler: f.fail}
		f.server = &http.Server{Handler: p.handler(wrap, reverse), ErrorLog: quiet, ReadHeaderTimeout: time.Minute}

		l, err := f.listen()
		if err != nil {
			p.Close()
			return nil, err
		}
		p.serving.Go(func() { f.followReplica(ctx, l) })
	}
	return p, nil
}

func (f *front) replica() string { return f.Replicas[f.number-1] }

// listen starts to serve the front's address.
func (f *front) listen() (net.Listener, error) {
	l, err := net.Listen("tcp", f.Fronts[f.number-1])
	if err != nil {
		return nil, err
	}
	f.server.SetKeepAlivesEnabled(true)
	f.serving.Go(func() { _ = f.server.Serve(l) }) // it ends when l is closed
	return l, nil
}

// followReplica makes the front refuse connections whenever its replica does, until ctx ends.
func (f *front) followReplica(ctx context.Context, l net.Listener) {
	defer f.server.Close()
	probes := time.NewTicker(probeInterval)
	defer probes.Stop()

	for {
		select {
		case <-probes.C:
		case <-ctx.Done():
			return
		}

		switch isDown := refusesConnections(ctx, f.replica()); {
		case isDown && l != nil:
			// Requests in flight go on, since a replica that stops gently still answers them.
			l.Close()
			l = nil
			f.server.SetKeepAlivesEnabled(false)
			f.count(func(t *Traffic) { t.Outages++ })
			f.Note(f.number, "the address refuses connections")
		case !isDown && l == nil && ctx.Err() == nil:
			if l, _ = f.listen(); l != nil { // otherwise the next probe tries again
				f.Note(f.number, "the address accepts connections again")
			}
		}
	}
}

// refusesConnections reports whether no process listens at an address. A suspended one still does.
func refusesConnections(ctx context.Context, address string) bool {
	c, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", address)
	if err == nil {
		c.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
