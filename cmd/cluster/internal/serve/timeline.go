package serve

import (
	"context"
	"net"
	"net/http"
	"net/http/httputil"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
)

// The process of `cluster up` keeps the dashboard's timeline, since it outlives the replicas and knows the faults. It
// serves the timeline, and nothing else, on a Unix socket. The replicas pass it on under their own access rules.
const timelineSocket = "timeline.sock"

// serveTimeline serves t until stop is called, and returns the socket's path.
func serveTimeline(t *report.Live) (path string, stop func(), err error) {
	if path, err = ctl.LocalPath(timelineSocket); err != nil {
		return "", nil, err
	}
	listener, err := ctl.ListenPrivate(path)
	if err != nil {
		return "", nil, err
	}
	server := &http.Server{Handler: t, ReadHeaderTimeout: time.Minute}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = server.Serve(listener) // it ends at Close
	}()
	return path, func() {
		server.Close()
		<-ended
	}, nil
}

// timelineFrom returns a handler that passes on the timeline from the socket at path.
func timelineFrom(path string) http.Handler {
	return &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host, r.Out.Header = "http", "localhost", http.Header{}
		},
		Transport: &http.Transport{
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return ctl.DialPrivate(ctx, path)
			},
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			http.Error(w, "the process of cluster up does not answer", http.StatusBadGateway)
		},
	}
}
