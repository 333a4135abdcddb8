package offline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/recovery/moment"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// backedUp is the result that `cluster backup` prints.
type backedUp struct {
	File    string `json:"file"`
	Cluster string `json:"cluster"`
	Round   uint64 `json:"round"`
	Root    string `json:"root"`
	Bytes   int64  `json:"bytes"`
	// LogRounds counts, for a --stale backup, the rounds that the replica had logged but not applied.
	LogRounds uint64 `json:"log_rounds,omitempty"`
}

func newBackedUp(path string, m *snapshot.Manifest, size int64) backedUp {
	return backedUp{File: path, Cluster: m.Cluster, Round: m.Round, Root: m.Root.String(), Bytes: size}
}

func (b backedUp) String() string {
	return fmt.Sprintf("%s: round %d, root %s, %s", b.File, b.Round, b.Root, cli.BytesText(uint64(b.Bytes)))
}

// backupOptions are the flags of `cluster backup`.
type backupOptions struct {
	ctl.ClientOptions
	stale           bool
	accepted        cli.Accepted
	follow          bool
	keep, maxReplay moment.Duration
	metrics         string
}

func NewBackupCommand() *cobra.Command {
	var o backupOptions
	c := &cobra.Command{
		Use:   "backup FILE",
		Short: "Write the state of a running cluster to one file, or keep an archive",
		Long: `Takes a checkpoint and writes it to a new file. It holds all programs, client sessions and limits,
and includes every write acknowledged so far. The cluster keeps running. Use - as FILE for standard
output. "cluster restore" creates a cluster from the file, even if you compress it with gzip.

The command waits up to --timeout for a replica that restarts, or for a leader. The transfer itself
may take longer. With tokens, it needs the role backup or write.

With --follow, FILE is the folder of an archive, and the command runs until it is interrupted. It
adds the committed rounds every second, and a backup from time to time. "cluster restore --to" can
then go back to any moment. After its start, it outlasts elections, outages and a full disk, with
warnings, and it reads the files of --token-file and --ca again when they change. It exits if its
token is refused for 30s, or if the cluster's rounds need a newer program. An archive holds the
cluster's secret and every call's arguments, even of deleted data.

With --stale, the state comes from one replica. Use this when the cluster has lost its quorum. The
rounds that it has logged but not applied are included, by applying them to a temporary copy on this
machine. The last of them may never have been committed. Without a leader, the replica with the
newest log is taken. If you name only one, and another is newer, that needs --accept lost-writes.

Exit codes: 0 written, 2 the archive may lack the last rounds, because the last poll has failed, 3
no replica sent its state or the file could not be written (no partial file is left).`,
		Example: `  cluster backup monday.backup
  cluster restore monday.backup --data ./again
  cluster backup --follow archive --keep 7d
  cluster backup --stale last.backup`,
		Args: cli.Arguments(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.check(c, args[0]); err != nil {
				return cli.UsageError(c, err)
			}
			if o.follow {
				return o.runFollow(c, args[0])
			}
			return o.WithClient(c, func(ctx context.Context, client *node.Client) error {
				return (&backup{backupOptions: &o, c: c, client: client, path: args[0]}).run(ctx)
			})
		},
	}
	o.Register(c)
	cli.SetUsage(c, "timeout", "give up if the transfer has not begun after this long, including retries")
	c.Flags().BoolVar(&o.stale, "stale", false,
		"back up the state and the log of one replica, without a leader")
	c.Flags().Bool("with-log", true, "has no effect: --stale includes the log")
	c.Flags().Lookup("with-log").Hidden = true
	o.accepted.Register(c, cli.LostWrites)
	c.Flags().BoolVar(&o.follow, "follow", false, "keep an archive of all rounds in the folder FILE, until interrupted")
	c.Flags().Var(&o.keep, "keep",
		"with --follow: delete the files that no moment within this time needs, such as 7d (default: keep all)")
	c.Flags().Var(&o.maxReplay, "max-replay",
		"with --follow: add a backup whenever a restore would replay for this long, and keep all of them "+
			"(default: about 1m, and only the newest two)")
	c.Flags().StringVar(&o.metrics, "metrics", "",
		"with --follow: serve Prometheus metrics at this `address`, such as 127.0.0.1:9190, without TLS or a token")
	return c
}

func (o *backupOptions) check(c *cobra.Command, path string) error {
	for _, flag := range []string{"keep", "max-replay", "metrics"} {
		if c.Flags().Changed(flag) && !o.follow {
			return fmt.Errorf("--%s goes with --follow", flag)
		}
	}

	switch {
	case c.Flags().Changed("accept") && !o.stale:
		return errors.New("--accept goes with --stale")
	case o.follow && o.stale:
		return errors.New("--follow does not go with --stale: an archive holds only committed rounds")
	case o.follow && path == standardStream:
		return errors.New("--follow writes a folder, and not standard output")
	case c.Flags().Changed("keep") && o.keep <= 0:
		return fmt.Errorf("--keep %v: use a positive duration, or leave it out to keep all", &o.keep)
	case c.Flags().Changed("max-replay") && o.maxReplay <= 0:
		return fmt.Errorf("--max-replay %v: use a positive duration", &o.maxReplay)
	}
	return nil
}

// backup holds the state of one `cluster backup` command.
type backup struct {
	*backupOptions
	c      *cobra.Command
	client *node.Client
	path   string

	done backedUp
	// began is set once data was written to standard output, after which a retry is impossible.
	began bool
}

// backupRetry is the pause between two attempts.
const backupRetry = 500 * time.Millisecond

// run takes the backup and prints the result.
func (b *backup) run(ctx context.Context) error {
	if _, err := os.Lstat(b.path); err == nil && b.path != standardStream {
		return fmt.Errorf("%s exists already: name a new file", b.path)
	}
	err := b.retry(ctx, func(address string) error { return b.attempt(ctx, address) })
	if err == nil {
		b.warnOfSuffix()
		return b.print()
	}

	if !b.stale && !b.began && b.lacksQuorum() {
		return fmt.Errorf("%w\nNo replica has a leader. If the cluster has lost its quorum, back up one replica: "+
			"cluster backup --stale %s", err, cli.QuoteArg(b.path))
	}
	return err
}

// compressors has the program for each suffix of a compressed file.
var compressors = map[string]string{".gz": "gzip", ".tgz": "gzip", ".zst": "zstd", ".xz": "xz", ".bz2": "bzip2"}

// warnOfSuffix warns if the file's name promises compression.
func (b *backup) warnOfSuffix() {
	if program := compressors[strings.ToLower(filepath.Ext(b.path))]; program != "" {
		b.warnf("%s is not compressed, despite its name. For that, use: cluster backup - | %s >FILE", b.path, program)
	}
}

// lacksQuorum reports whether some replica answers, and none knows a leader.
func (b *backup) lacksQuorum() bool {
	addresses, _ := b.Addresses(b.c) // they are valid: there is a client
	answered := false
	for _, address := range addresses {
		ctx, cancel := context.WithTimeout(b.c.Context(), time.Second)
		status, err := b.client.Status(ctx, address)
		cancel()
		if err == nil && status.Leader != "" {
			return false
		}
		answered = answered || err == nil
	}
	return answered
}

// retry calls attempt with a replica's address. It retries transient errors until ctx is done, unless data has already
// been written to standard output.
func (b *backup) retry(ctx context.Context, attempt func(address string) error) error {
	addresses, _ := b.Addresses(b.c) // they are valid: there is a client
	for reported := false; ; reported = true {
		err := attempt(ctl.FirstReachable(ctx, b.client, addresses))
		if err == nil || b.began || !transient(err) {
			return err
		}
		// Try another replica next: this one may be partitioned, or belong to an earlier cluster.
		if !b.stale {
			addresses = append(addresses[1:], addresses[0])
		}
		if !reported && ctx.Err() == nil {
			cli.Printf(b.c.ErrOrStderr(), "trying again until --timeout: %v\n", err)
		}
		if !ctxwait.Sleep(ctx, backupRetry) {
			return err
		}
	}
}

// transient reports whether err comes from a replica that is down, restarting or without a leader.
func transient(err error) bool {
	if failed, ok := errors.AsType[*node.CallError](err); ok && failed.Code != 0 {
		return failed.Code == http.StatusServiceUnavailable
	}
	for _, cause := range []error{io.EOF, io.ErrUnexpectedEOF, syscall.ECONNREFUSED, syscall.ECONNRESET,
		syscall.EHOSTUNREACH, syscall.ENETUNREACH} {
		if errors.Is(err, cause) {
			return true
		}
	}
	return errors.As(err, new(*net.DNSError)) // a container's name vanishes while it restarts
}

// attempt makes one attempt to take the backup from the replica at address. ctx limits only the wait for the response
// to begin, not the transfer.
func (b *backup) attempt(ctx context.Context, address string) error {
	if b.stale {
		return b.attemptStale(ctx, address)
	}
	return b.download(ctx, address, func(from *node.Backup) error { return b.write(from, from.Size) })
}

// download requests a checkpoint from the replica at address, and calls the callback with the stream.
func (b *backup) download(ctx context.Context, address string, use func(*node.Backup) error) error {
	cli.SetStep(b.c, "the replica takes a checkpoint")
	transfer, cancel := context.WithCancelCause(b.c.Context())
	defer cancel(nil)
	stop := context.AfterFunc(ctx, func() { cancel(context.Cause(ctx)) })
	from, err := b.client.Backup(transfer, address, b.stale)
	if stop(); err != nil {
		return err
	}
	defer from.Close()
	return use(from)
}

// write writes a checkpoint stream to the destination, and fills in b.done.
func (b *backup) write(from io.Reader, size int64) error {
	m, from, err := snapshot.StreamManifest(from)
	if err != nil {
		return err
	}
	b.done = newBackedUp(b.path, m, size)
	copyTo := func(w io.Writer) error {
		n, err := io.Copy(w, &cli.CountedReader{Reader: from, Command: b.c, Step: "writing the backup", Size: size})
		if err == nil && n != size {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return fmt.Errorf("%d of %d bytes came: %w", n, size, err)
		}
		return nil
	}
	if b.began = b.path == standardStream; b.began {
		return copyTo(cli.Unescaped(b.c.OutOrStdout()))
	}
	return createWhole(b.c, b.path, copyTo)
}

func (b *backup) print() error {
	done := b.done
	switch {
	case b.path == standardStream:
		return nil
	case b.JSON:
		return cli.PrintJSON(b.c, done)
	}
	_, err := cli.Printf(b.c.OutOrStdout(), "%v\nrestore it with: cluster restore %s --data DIR\n",
		done, cli.QuoteArg(b.path))
	return err
}

// createWhole creates a file atomically: path appears only after write has succeeded and the data is synced.
func createWhole(c *cobra.Command, path string, write func(io.Writer) error) error {
	file, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".part-")
	if err != nil {
		return err
	}
	defer cli.OnAbort(c, func() { cli.RemoveBusy(file.Name()) })()
	defer os.Remove(file.Name())
	if err := errors.Join(write(file), file.Sync(), file.Close()); err != nil {
		return err
	}
	err = os.Link(file.Name(), path) // unlike a rename, it replaces no file
	if err != nil && !errors.Is(err, fs.ErrExist) {
		err = os.Rename(file.Name(), path) // a file system without hard links
	}
	if dir, err := os.Open(filepath.Dir(path)); err == nil {
		_, _ = dir.Sync(), dir.Close() // some network file systems cannot sync a directory
	}
	return err
}
