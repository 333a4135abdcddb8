package offline

import (
	"bufio"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// backedUp is what `cluster backup` prints.
type backedUp struct {
	File    string `json:"file"`
	Cluster string `json:"cluster"`
	Round   uint64 `json:"round"`
	Root    string `json:"root"`
	Bytes   int64  `json:"bytes"`
}

func NewBackupCommand() *cobra.Command {
	var o ctl.ClientOptions
	var stale bool
	c := &cobra.Command{
		Use:     "backup FILE",
		Short:   "Write the state of a running cluster to one file",
		GroupID: cli.GroupUse,
		Long: `Takes a checkpoint and writes it to a new file. It holds all canisters, sessions and limits, and
includes every write acknowledged so far. The cluster keeps running. Use - as FILE for standard
output. "cluster restore" creates a cluster from the file, even if you compress it with gzip.

With --stale, the state comes from the first replica that responds. Use this when the cluster has
lost its quorum.

Exit codes: 0 written, 3 no replica sent its state or the file could not be written (no partial file
is left).`,
		Example: `  cluster backup monday.backup
  cluster restore monday.backup --data ./again`,
		Args: cli.Arguments(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			return o.WithClient(c, func(ctx context.Context, client *node.Client) error { return backup(c, &o, client, args[0], stale) })
		},
	}
	o.Register(c)
	c.Flags().BoolVar(&stale, "stale", false, "use one replica's local state without contacting the leader")
	return c
}

func backup(c *cobra.Command, o *ctl.ClientOptions, client *node.Client, path string, stale bool) error {
	if path != "-" {
		if _, err := os.Lstat(path); err == nil {
			return fmt.Errorf("%s exists already: name a new file", path)
		}
	}
	cli.SetStep(c, "the replica takes a checkpoint")
	b, err := askBackup(c, o, client, stale)
	if err != nil {
		return err
	}
	defer b.Close()
	if path == "-" {
		return copyBackup(c, cli.Unescaped(c.OutOrStdout()), b)
	}
	if err := writeBackup(c, path, b); err != nil {
		return err
	}
	done := backedUp{File: path, Cluster: b.Cluster, Round: b.Round, Root: b.Root.String(), Bytes: b.Size}
	if o.JSON {
		return cli.PrintJSON(c, done)
	}
	fmt.Fprintf(c.OutOrStdout(), "%s: round %d, root %s, %s\ngo on from it with: cluster restore %s --data DIR\n", path, done.Round, done.Root, cli.BytesText(uint64(done.Bytes)), cli.QuoteArg(path))
	return nil
}

// askBackup tries until --timeout while replicas are unavailable, as they are during an election. The transfer may take longer.
func askBackup(c *cobra.Command, o *ctl.ClientOptions, client *node.Client, stale bool) (*node.Backup, error) {
	addresses, _ := o.Addresses(c) // they are good: there is a client
	trying, cancel := o.Within(c)
	defer cancel()
	for {
		b, err := client.Backup(c.Context(), ctl.FirstReachable(c.Context(), client, addresses), stale)
		if failed, ok := errors.AsType[*node.CallError](err); !ok || stale || failed.Code != http.StatusServiceUnavailable {
			return b, err
		}
		select {
		case <-trying.Done():
			return nil, err
		case <-time.After(time.Second):
		}
	}
}

// copyBackup copies a backup whole.
func copyBackup(c *cobra.Command, w io.Writer, b *node.Backup) error {
	n, err := io.Copy(w, &cli.CountedReader{Reader: b, Command: c, Step: "receiving the backup", Size: b.Size})
	if err == nil && n != b.Size {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return fmt.Errorf("%d of %d bytes came: %w", n, b.Size, err)
	}
	return nil
}

// writeBackup makes the file when everything has come and is on disk.
func writeBackup(c *cobra.Command, path string, b *node.Backup) error {
	file, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".part-")
	if err != nil {
		return err
	}
	defer cli.OnAbort(c, func() { cli.RemoveBusy(file.Name()) })()
	defer os.Remove(file.Name())
	if err := errors.Join(copyBackup(c, file, b), file.Sync(), file.Close()); err != nil {
		return err
	}
	err = os.Link(file.Name(), path) // which, unlike a new name, replaces nobody's file
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return os.Rename(file.Name(), path) // a disk without links
	}
	return err
}

// unpackBackup writes a file of `cluster backup` into a folder as a checkpoint, verified.
func unpackBackup(c *cobra.Command, path, dir string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return "", err
	}
	var from io.Reader = bufio.NewReader(&cli.CountedReader{Reader: file, Command: c, Step: "reading " + path, Size: info.Size()})
	if head, err := from.(*bufio.Reader).Peek(2); err == nil && head[0] == 0x1f && head[1] == 0x8b {
		if from, err = gzip.NewReader(from); err != nil {
			return "", fmt.Errorf("%s: %w", path, err)
		}
	}
	unpacked, err := snapshot.Unpack(from, dir, fsm.Hashing())
	var fault *snapshot.StreamFault
	switch {
	case errors.As(err, &fault) && fault.Part == "header":
		return "", &cli.ExitError{Code: cli.ExitBad, Err: fmt.Errorf("%s is no file of cluster backup", path)}
	case errors.As(err, &fault):
		return "", &cli.ExitError{Code: cli.ExitBad, Err: fmt.Errorf("%s is no whole backup: at offset %d, in %s: %s", path, fault.Offset, fault.Part, fault.Fault)}
	case err != nil:
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return unpacked, nil
}

// readBackup gives a backup to do as a checkpoint's folder, which is gone afterwards.
func readBackup(c *cobra.Command, path string, do func(folder string) error) error {
	return cli.WithScratch(c, func(scratch string) error {
		folder, err := unpackBackup(c, path, scratch)
		if err != nil {
			return err
		}
		return do(folder)
	})
}

// isBackup reports whether a path is a file.
func isBackup(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

func NewRestoreCommand() *cobra.Command {
	var o importOptions
	c := &cobra.Command{
		Use:     "restore FILE --data DIR",
		Short:   "Create a cluster from a backup file",
		GroupID: cli.GroupDisk,
		Long: `Creates data directories whose replicas all start from the state in a backup. Every byte is
verified, and FILE is not modified.

With --nodes, it creates the directory of a local cluster for "cluster up --data". With --id, it
creates the directory of one replica for "cluster node": run it for every member, with the same
FILE, --cluster-id and members, before starting any of them.

The new cluster has a new identity. It rejects replicas of the old cluster, which keep their data.

Exit codes: 0 created, 1 the file is corrupt or truncated, 3 the file is missing or the directory
could not be created.`,
		Example: `  cluster restore monday.backup --data ./again
  cluster up --data ./again`,
		Args: cli.Arguments(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.check(c); err != nil {
				return cli.UsageError(c, err)
			}
			if _, err := os.Stat(args[0]); err != nil {
				return err
			}
			if !isBackup(args[0]) {
				return fmt.Errorf("%s is no file of cluster backup: cluster import begins with a folder", args[0])
			}
			return damageExit(o.run(c, args[0]))
		},
	}
	o.register(c)
	return c
}
