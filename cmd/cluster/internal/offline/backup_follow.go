package offline

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/follow"
)

// followInterval is the time between two polls, and so about the most that is lost with the cluster.
const followInterval = time.Second

// runFollow implements `cluster backup --follow`.
func (o *backupOptions) runFollow(c *cobra.Command, dir string) (err error) {
	clients, err := ctl.NewClientPool(c, &o.ClientOptions)
	if err != nil {
		return err
	}
	defer clients.Close()

	metrics := new(follow.Metrics)
	var listener net.Listener
	if o.metrics != "" {
		if listener, err = net.Listen("tcp", o.metrics); err != nil {
			return fmt.Errorf("--metrics: %w", err)
		}
		defer listener.Close()
	}

	w, err := archive.OpenWriter(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.Close()) }()

	// SIGHUP is left alone, for nohup. A second signal kills the process, which an archive survives.
	ctx, forget := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer forget()
	context.AfterFunc(ctx, forget)
	cli.SetStep(c, "")

	var printing sync.Mutex
	inform := func(text string) {
		printing.Lock()
		defer printing.Unlock()
		cli.Println(c.ErrOrStderr(), text)
	}
	if listener != nil {
		defer serveMetrics(listener, metrics)()
		inform(fmt.Sprintf("metrics are at http://%s/metrics", listener.Addr()))
	}
	err = follow.Run(ctx, w, follow.Config{Addresses: clients.Addresses, Client: clients.Client, ID: writerID(dir),
		Interval: followInterval, Timeout: clients.Timeout(), Keep: time.Duration(o.keep),
		MaxReplay: time.Duration(o.maxReplay), Metrics: metrics,
		Inform: inform,
		Warn:   func(text string) { inform("warning: " + text) },
		OnBase: func(path string, base *archive.Received) {
			done := newBackedUp(path, base.Manifest, base.Size)
			if o.JSON {
				_ = cli.PrintJSON(c, done) // a full disk under the output must not end the archive
				return
			}
			cli.Println(c.OutOrStdout(), done)
		}})
	if errors.Is(err, follow.ErrBehind) {
		return &cli.ExitError{Code: cli.ExitUndecided, Err: err}
	}
	return err
}

// serveMetrics serves /metrics until stop is called.
func serveMetrics(listener net.Listener, metrics *follow.Metrics) (stop func()) {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", metrics.Handler())
	server := &http.Server{Handler: mux, ReadTimeout: 10 * time.Second, WriteTimeout: 10 * time.Second,
		IdleTimeout: 5 * time.Minute}
	go func() { _ = server.Serve(listener) }() // it ends only when it is closed
	return func() { _ = server.Close() }
}

// writerID identifies the writer of an archive by its host and folder. Errors are ignored: two writers with one ID may
// at worst get a gap.
func writerID(dir string) uint32 {
	host, _ := os.Hostname()
	path, _ := filepath.Abs(dir)
	return crc32.ChecksumIEEE([]byte(host + path))
}
