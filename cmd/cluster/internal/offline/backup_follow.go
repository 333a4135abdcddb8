package offline

import (
	"context"
	"errors"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/internal/recovery/archive"
	"github.com/lockstep-raft/lockstep/internal/recovery/follow"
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
	return follow.Run(ctx, w, follow.Config{Addresses: clients.Addresses, Client: clients.Client,
		Interval: followInterval, Timeout: clients.Timeout(), Keep: time.Duration(o.keep),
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
}
