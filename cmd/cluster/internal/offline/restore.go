package offline

import (
	"bufio"
	"bytes"
	"compress/flate"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// standardStream is the file name for standard input and output.
const standardStream = "-"

// openBackup opens a file, a pipe or standard input. The size is 0 if it is not known.
func openBackup(c *cobra.Command, path string) (_ io.ReadCloser, size int64, err error) {
	if path == standardStream {
		return io.NopCloser(c.InOrStdin()), 0, nil
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
		size = info.Size()
	}
	return file, size, nil
}

// otherCompressors maps the magic numbers of compressed files to the programs that unpack them.
var otherCompressors = map[string]string{"\x28\xb5\x2f\xfd": "zstd", "\xfd7zXZ": "xz", "BZh": "bzip2"}

// decompress unpacks gzip, and explains other compression.
func decompress(from *bufio.Reader, path string) (io.Reader, error) {
	head, _ := from.Peek(5) // the next read repeats an error
	for magic, program := range otherCompressors {
		if bytes.HasPrefix(head, []byte(magic)) {
			return nil, &cli.ExitError{Code: cli.ExitBad, Err: fmt.Errorf(
				"%s is compressed with %s: pipe it through %s -dc, and name - as the file", path, program, program)}
		}
	}
	if !bytes.HasPrefix(head, []byte{0x1f, 0x8b}) {
		return from, nil
	}
	return gzip.NewReader(from)
}

// unpackBackup verifies a backup file and unpacks it into dir as a checkpoint.
func unpackBackup(c *cobra.Command, path, dir string) (string, error) {
	file, size, err := openBackup(c, path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	if path == standardStream {
		path = "standard input"
	}
	var unpacked string
	counted := &cli.CountedReader{Reader: file, Command: c, Step: "reading " + path, Size: size}
	from, err := decompress(bufio.NewReader(counted), path)
	if err == nil {
		unpacked, err = snapshot.Unpack(from, dir, fsm.Hashing())
	}
	bad := func(format string, args ...any) (string, error) {
		return "", &cli.ExitError{Code: cli.ExitBad, Err: fmt.Errorf(format, args...)}
	}
	var fault *snapshot.StreamFault
	switch {
	case err == nil, errors.As(err, new(*cli.ExitError)):
		return unpacked, err
	case errors.As(err, &fault) && fault.Part == "header":
		return bad("%s is no file of cluster backup", path)
	case errors.As(err, &fault):
		return bad("%s is no whole backup: at offset %d, in %s: %s", path, fault.Offset, fault.Part, fault.Fault)
	case errors.Is(err, gzip.ErrHeader), errors.Is(err, gzip.ErrChecksum), errors.Is(err, io.ErrUnexpectedEOF),
		errors.As(err, new(flate.CorruptInputError)):
		return bad("%s is no whole backup: %w", path, err)
	}
	return "", fmt.Errorf("%s: %w", path, err)
}

// readBackup unpacks a backup into a temporary checkpoint directory, and calls do with it.
func readBackup(c *cobra.Command, path string, do func(folder string) error) error {
	return cli.WithScratch(c, func(scratch string) error {
		folder, err := unpackBackup(c, path, scratch)
		if err != nil {
			return err
		}
		return do(folder)
	})
}

// isBackup reports whether a path is a file, a pipe or standard input.
func isBackup(path string) bool {
	info, err := os.Stat(path)
	return path == standardStream || err == nil && (info.Mode().IsRegular() || info.Mode()&fs.ModeNamedPipe != 0)
}

func NewRestoreCommand() *cobra.Command {
	var o importOptions
	c := &cobra.Command{
		Use:     "restore FILE --data DIR",
		Short:   "Create a cluster from a backup file",
		GroupID: cli.GroupDisk,
		Long: `Creates data directories whose replicas all start from the state in a backup. Every byte is
verified, and FILE is not modified. Use - as FILE for standard input.

With --nodes, it creates the directory of a local cluster for "cluster up --data". With --id, it
creates the directory of one replica for "cluster node": run it for every member, with the same
FILE, --cluster-id and members. The cluster begins when a majority runs; the others can follow.

The new cluster has a new identity. It rejects replicas of the old cluster and of other restores,
which keep their data. It also rejects sessions that were opened after the backup.

Exit codes: 0 created, 1 the file is corrupt or truncated, 3 the file is missing or the directory
could not be created.`,
		Example: `  cluster restore monday.backup --data ./again
  cluster up --data ./again`,
		Args: cli.Arguments(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.check(c); err != nil {
				return cli.UsageError(c, err)
			}
			if _, err := os.Stat(args[0]); err != nil && args[0] != standardStream {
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
