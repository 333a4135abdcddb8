package raftfolder

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"compress/flate"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

const (
	maxArchiveBytes, maxArchiveEntries = 64 << 30, 100_000
	blockBytes                         = 64 << 10
)

// otherFormats has the magic numbers of the formats that the user must unpack.
var otherFormats = map[string]string{"zstd": "\x28\xb5\x2f\xfd", "xz": "\xfd7zXZ", "bzip2": "BZh", "zip": "PK\x03\x04",
	"lz4": "\x04\x22\x4d\x18", "gzip twice": gzipMagic}

const gzipMagic = "\x1f\x8b"

var errLeaves = errors.New("a path or link leaves the archive's folder: pack it with tar -h and relative paths")

// readArchive unpacks the node's archive below scratch, and reads the copy. Texts name the archive in its place.
func (n *Node) readArchive(ctx context.Context, scratch string, progress func(string)) error {
	progress("unpacking " + n.Name)
	dir, err := os.MkdirTemp(scratch, "archive-")
	if err != nil {
		return err
	}

	err = unpack(ctx, n.Dir, dir)
	if errno, ok := errors.AsType[syscall.Errno](err); ok { // the names of files may be private
		return fmt.Errorf("unpack %s into TMPDIR: %w", n.Dir, errno)
	}
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		n.Corruptions = append(n.Corruptions, n.Dir+" is damaged: it is truncated")
		return nil
	case err == gzip.ErrChecksum, err == gzip.ErrHeader, err == tar.ErrHeader,
		errors.As(err, new(flate.CorruptInputError)):
		n.Corruptions = append(n.Corruptions, n.Dir+" is damaged: "+err.Error())
		return nil
	case errors.As(err, new(*fs.PathError)), errors.As(err, new(*os.LinkError)): // os.Root has refused
		return fmt.Errorf("%s: %w", n.Dir, errLeaves)
	case err != nil:
		return fmt.Errorf("%s: %w", n.Dir, err)
	}

	rename := strings.NewReplacer(dir, n.Dir).Replace
	if err := n.readFolder(ctx, dir, progress); err != nil {
		return cmp.Or(ctx.Err(), errors.New(rename(err.Error())))
	}
	for _, texts := range [][]string{n.Corruptions, n.Doubts} {
		for i := range texts {
			texts[i] = rename(texts[i])
		}
	}
	for _, s := range n.Snapshots {
		s.Dir = rename(s.Dir)
	}
	if n.Log != nil {
		n.Log.Path = rename(n.Log.Path)
	}
	return nil
}

// unpack writes the contents of a tar file, which may be gzipped, to dir.
func unpack(ctx context.Context, path, dir string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	stream, err := tarStream(file)
	if err != nil {
		return err
	}

	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	if err := unpackEntries(ctx, tar.NewReader(strictReader{ctx, stream}), root); err != nil {
		return err
	}

	// gzip's checksum follows tar's padding. bsdtar may pad again after it, which looks like an invalid header.
	const maxPadding = 64 << 20
	if _, err := io.Copy(io.Discard, io.LimitReader(stream, maxPadding)); err != nil && err != gzip.ErrHeader {
		return err
	}

	// The search for stores follows links, and several together can lead outside though each looks local.
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type() == fs.ModeSymlink {
			if _, err := root.Stat("." + strings.TrimPrefix(path, dir)); !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		return err
	})
}

// tarStream recognizes a tar file by its content, and returns it without compression.
func tarStream(file io.Reader) (io.Reader, error) {
	stream := bufio.NewReader(file)
	if head, _ := stream.Peek(len(gzipMagic)); string(head) == gzipMagic { // the next Peek repeats an error
		unzipped, err := gzip.NewReader(stream)
		if err != nil {
			return nil, err
		}
		stream = bufio.NewReader(unzipped)
	}

	const tarMagic, magicOffset = "ustar", 257
	head, err := stream.Peek(magicOffset + len(tarMagic))
	if err != io.EOF && (err != nil || string(head[magicOffset:]) == tarMagic) {
		return stream, err
	}
	for name, magic := range otherFormats {
		if bytes.HasPrefix(head, []byte(magic)) {
			return nil, fmt.Errorf("it is compressed with %s: unpack it, and name the result", name)
		}
	}
	if len(head) == 0 {
		return nil, errors.New("it is an empty file")
	}
	return nil, errors.New("it is a file, but no tar or gzipped tar: name the folder of a node, or an archive")
}

// strictReader fills each buffer or fails, since package tar accepts an archive that is cut off between entries.
type strictReader struct {
	ctx   context.Context
	input io.Reader
}

func (r strictReader) Read(p []byte) (int, error) {
	n, err := io.ReadFull(r.input, p)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, cmp.Or(r.ctx.Err(), err)
}

func unpackEntries(ctx context.Context, archive *tar.Reader, root *os.Root) error {
	var size int64
	for count := 1; ; count++ {
		h, err := archive.Next()
		if err == io.EOF {
			return nil
		} else if err := cmp.Or(ctx.Err(), err); err != nil {
			return err
		}

		if count > maxArchiveEntries || h.Size > maxArchiveBytes-size {
			return fmt.Errorf("it exceeds the limit of %d GiB or %d entries: unpack it, and name the folder",
				maxArchiveBytes>>30, maxArchiveEntries)
		}
		size += max(h.Size, 0)
		if err := unpackEntry(root, h, strictReader{ctx, archive}); err != nil {
			return err
		}
	}
}

// unpackEntry creates a file, folder or link. It ignores modes, so that the copy is private and can be removed.
func unpackEntry(root *os.Root, h *tar.Header, data strictReader) error {
	name := filepath.Clean(h.Name)
	switch {
	case h.Typeflag == tar.TypeXGlobalHeader:
		return nil
	case !filepath.IsLocal(name), filepath.IsAbs(h.Linkname),
		!filepath.IsLocal(filepath.Join(filepath.Dir(name), h.Linkname)):
		return errLeaves
	case h.Typeflag == tar.TypeDir:
		return root.MkdirAll(name, 0o700)
	case strings.HasPrefix(filepath.Base(name), "._"): // the extended attributes of macOS
		return nil
	case h.Typeflag == tar.TypeLink && filepath.Clean(h.Linkname) == name: // GNU tar was given the file twice
		return nil
	}

	if err := root.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	_ = root.Remove(name) // the last entry of a name counts. If an earlier one stays, the next step fails
	switch h.Typeflag {
	case tar.TypeSymlink:
		return root.Symlink(h.Linkname, name)
	case tar.TypeLink:
		return root.Link(h.Linkname, name)
	case tar.TypeReg, tar.TypeCont, tar.TypeGNUSparse:
		file, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		return cmp.Or(copySparse(file, data, h.Size), file.Close())
	}
	return nil // pipes and devices hold no store
}

// copySparse leaves holes for zeros, which are most of a preallocated log.
func copySparse(file *os.File, data strictReader, size int64) error {
	block := make([]byte, min(size, blockBytes))
	for offset := int64(0); offset < size; offset += blockBytes {
		block = block[:min(size-offset, blockBytes)]
		_, err := data.Read(block)
		if err == nil && bytes.Count(block, []byte{0}) < len(block) {
			_, err = file.WriteAt(block, offset)
		}
		if err != nil {
			return err
		}
	}
	return file.Truncate(size)
}
