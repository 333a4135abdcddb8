package storedstate

import (
	"bufio"
	"bytes"
	"compress/flate"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// corruptError reports a file that is not a complete, valid backup.
type corruptError struct{ text string }

func (e *corruptError) Error() string { return e.text }

// Unpack verifies a backup, gzipped or not, and writes it into dir as a checkpoint, whose path it returns. Errors refer
// to the backup as name.
func Unpack(backup io.Reader, name, dir string) (checkpoint string, err error) {
	from, err := decompress(bufio.NewReader(backup), name)
	if err != nil {
		return "", err
	}
	if checkpoint, err = snapshot.Unpack(from, dir, fsm.Hashing()); err != nil {
		return "", backupError(name, err)
	}
	return checkpoint, nil
}

// otherCompressors maps the magic numbers of compressed files to the programs that unpack them.
var otherCompressors = map[string]string{"\x28\xb5\x2f\xfd": "zstd", "\xfd7zXZ": "xz", "BZh": "bzip2"}

// decompress unpacks gzip. For other compression it returns an error that names the program to use.
func decompress(from *bufio.Reader, name string) (io.Reader, error) {
	// An error is ignored here: the next read returns it again.
	head, _ := from.Peek(5)
	for magic, program := range otherCompressors {
		if bytes.HasPrefix(head, []byte(magic)) {
			return nil, &corruptError{fmt.Sprintf("%s is compressed with %s: pipe it through %s -dc, and name - as the file",
				name, program, program)}
		}
	}
	if !bytes.HasPrefix(head, []byte{0x1f, 0x8b}) {
		return from, nil
	}
	unzipped, err := gzip.NewReader(from)
	if err != nil {
		return nil, backupError(name, err)
	}
	return unzipped, nil
}

// backupError adds the backup's name to err. It returns a *corruptError if err means that the file is not a valid
// backup.
func backupError(name string, err error) error {
	fault, isFault := errors.AsType[*snapshot.StreamFault](err)
	switch {
	case isFault && fault.Part == "header":
		return &corruptError{name + " is not a backup file"}
	case isFault:
		return &corruptError{fmt.Sprintf("%s is corrupt or truncated: at offset %d, in %s: %s",
			name, fault.Offset, fault.Part, fault.Fault)}
	case errors.Is(err, gzip.ErrChecksum), errors.Is(err, gzip.ErrHeader), errors.Is(err, io.ErrUnexpectedEOF),
		errors.As(err, new(flate.CorruptInputError)):
		return &corruptError{fmt.Sprintf("%s is corrupt or truncated: %v", name, err)}
	}
	return fmt.Errorf("%s: %w", name, err)
}
