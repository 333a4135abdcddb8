package snapshot

import (
	"fmt"
	"hash/crc32"
	"os"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// PageFile is an open page file: one layer of a memory. Its page ranges are verified and in memory. Its hashes may be
// loaded on demand (see Checkpoint), and its pages are read or mapped from File. It is immutable and safe for
// concurrent use.
type PageFile struct {
	Entry      FileEntry
	File       *os.File // owned by the Checkpoint; nil if descriptors are scarce or the FS is not OS: use Contents
	DataOffset int64    // file offset of the first stored page, a multiple of PageSize

	path   string
	file   File       // nil if the file is closed again (survey.go)
	index  *pageIndex // has the page hashes only once they are loaded
	stored *blocks    // reads page hashes on demand if index has none
	tree   *blocks    // the layer's tree records; nil if they are not opened
}

// Len returns the number of stored pages.
func (p *PageFile) Len() uint64 { return p.index.pages }

// Hash returns the hash of the stored page at a position, 0 <= position < Len. If the hashes are not in memory and the
// file cannot be read, it panics with a *pagetrie.Unreadable.
func (p *PageFile) Hash(position uint64) (h pagetrie.Hash) {
	if p.index.hashes != nil {
		return p.index.hash(position)
	}
	if err := p.stored.read(h[:], int64(position)*hashBytes); err != nil {
		panic(&pagetrie.Unreadable{Err: err})
	}
	return h
}

// hashesFrom is like Hash for consecutive pages.
func (p *PageFile) hashesFrom(position uint64, hashes []pagetrie.Hash) {
	if p.index.hashes != nil {
		for i := range hashes {
			hashes[i] = p.index.hash(position + uint64(i))
		}
		return
	}
	var b [8 * hashBytes]byte
	for len(hashes) > 0 {
		n := min(len(hashes), len(b)/hashBytes)
		if err := p.stored.read(b[:n*hashBytes], int64(position)*hashBytes); err != nil {
			panic(&pagetrie.Unreadable{Err: err})
		}
		for i := range n {
			copy(hashes[i][:], b[i*hashBytes:])
		}
		hashes, position = hashes[n:], position+uint64(n)
	}
}

// PageIndex returns the index within the memory of the page that the file stores at the given position. The cost is
// logarithmic in the number of page ranges.
func (p *PageFile) PageIndex(position uint64) uint64 { return p.index.page(position) }

// ReadPage reads the stored page at a position. The bytes are not verified.
// Preconditions: len(buf) is PageSize.
func (p *PageFile) ReadPage(position uint64, buf []byte) error {
	return readFull(p.file, p.path, buf, p.offset(position))
}

func (p *PageFile) offset(position uint64) int64 { return p.DataOffset + int64(position)*PageSize }

func (p *PageFile) close() error {
	if p.file == nil {
		return nil
	}
	return p.file.Close()
}

// openPageFile opens a page file and verifies its page ranges, but not its hashes. e must be valid.
func openPageFile(fsys FS, dir string, e FileEntry) (*PageFile, error) {
	path := join(dir, e.Name())
	f, err := openSized(fsys, path, int64(e.Length))
	if err != nil {
		return nil, err
	}
	p := &PageFile{Entry: e, path: path, file: f}
	p.File, _ = f.(*os.File)
	if err := p.readSkeleton(); err != nil {
		f.Close()
		return nil, err
	}
	return p, nil
}

// readSkeleton reads and verifies the page ranges and the footer of the file's index, but not its page hashes.
func (p *PageFile) readSkeleton() error {
	start, foot := int64(p.Entry.Pages*PageSize), int64(p.Entry.indexBytes())-footerBytes
	hashes := int64(p.Entry.Pages * hashBytes)
	b := make([]byte, foot-hashes+footerBytes)
	ranges, footer := b[:foot-hashes], b[foot-hashes:]
	if err := readFull(p.file, p.path, ranges, start); err != nil {
		return err
	}
	if err := readFull(p.file, p.path, footer, start+foot); err != nil {
		return err
	}
	if skeletonSum(ranges, footer) != p.Entry.Ranges {
		return &Damage{File: p.path, Offset: start, Fault: "checksum of the page ranges is wrong"}
	}
	x, _, fault := decodeFooter(footer, int(foot))
	if fault == nil && x.pages != p.Entry.Pages {
		fault = &decodeError{offset: foot + 16, fault: fmt.Sprintf("the file stores %d pages, the manifest says %d", x.pages, p.Entry.Pages)}
	}
	if fault == nil {
		fault = x.decodeRanges(ranges)
	}
	if fault != nil {
		return fault.in(p.path, start)
	}
	p.index = x
	p.stored = newBlocks(p.file, p.path, start+foot-hashes, hashes)
	return nil
}

// readIndex verifies the whole index, and keeps its hashes in memory.
func (p *PageFile) readIndex() error {
	b, err := p.indexBytes()
	if err != nil {
		return err
	}
	start := int64(p.Entry.Pages * PageSize)
	if crc32.Checksum(b, castagnoli) != p.Entry.Sum {
		return &Damage{File: p.path, Offset: start, Fault: "checksum of the page index is wrong"}
	}
	x, fault := decodePageIndex(b)
	if fault != nil {
		return fault.in(p.path, start)
	}
	p.index = x
	return nil
}

// indexBytes reads the encoded index. Its length has already been checked against the file size.
func (p *PageFile) indexBytes() ([]byte, error) {
	b := make([]byte, p.Entry.indexBytes())
	return b, readFull(p.file, p.path, b, int64(p.Entry.Pages*PageSize))
}

// pageFileWriter writes one page file into a directory, using large sequential writes without copying the pages.
type pageFileWriter struct {
	sink  *Sink
	file  File
	pages [][]byte // buffered pages, to be written at off
	off   int64
	begun int64 // writeback has been started up to this offset
	index pageIndex
	// halted, if not nil, is called before each write. An error aborts the file.
	halted func() error
}

// newPageFileWriter begins a page file in the sink's folder.
func newPageFileWriter(k *Sink) (*pageFileWriter, error) {
	f, err := k.store.fs.Create(join(k.temp, unfinishedName))
	if err != nil {
		return nil, fmt.Errorf("create page file: %w", err)
	}
	return &pageFileWriter{sink: k, file: f}, nil
}

// writeoutBytes is the interval at which writeback is started, so that disk writes overlap with copying and the final
// sync is short.
const writeoutBytes = 4 << 20

// add appends a page to the file. Pages must be added in ascending order. p.Bytes is not copied, and must stay valid
// until it is written, by finish at the latest.
func (w *pageFileWriter) add(page uint64, p Page) error {
	if len(p.Bytes) != PageSize {
		panic(fmt.Sprintf("snapshot: page %d has %d bytes", page, len(p.Bytes)))
	}
	if isZero(p.Bytes) {
		return fmt.Errorf("page %d is all zero, such pages are not stored", page)
	}
	if err := w.put(page, p); err != nil || len(w.pages) < batchPages {
		return err
	}
	return w.flush()
}

// put is like add, but does not validate the page, and does not write out the buffered pages when they fill a batch.
func (w *pageFileWriter) put(page uint64, p Page) error {
	w.pages = append(w.pages, p.Bytes)
	return w.index.add(page, &p.Hash)
}

// addZero marks a page as zero, which hides that page of older layers.
func (w *pageFileWriter) addZero(page uint64) error { return w.index.add(page, nil) }

func (w *pageFileWriter) flush() error {
	n := len(w.pages) * PageSize
	err := w.write(w.pages, n)
	w.pages = w.pages[:0]
	return err
}

// write appends parts, whose total length is n bytes, to the file.
func (w *pageFileWriter) write(parts [][]byte, n int) error {
	if n == 0 {
		return nil
	}
	if w.halted != nil {
		if err := w.halted(); err != nil {
			return err
		}
	}

	if err := writeGathered(w.file, parts, w.off); err != nil {
		return fmt.Errorf("write checkpoint page file at offset %d: %w", w.off, err)
	}
	w.off += int64(n)

	if w.off-w.begun >= writeoutBytes {
		beginWriteout(w.file, w.begun, w.off-w.begun)
		w.begun = w.off
	}
	return nil
}

// finish writes the index, and hands the file to the sink under its final name. born is the Raft index of the
// checkpoint being written, for FileEntry.Born.
func (w *pageFileWriter) finish(born uint64) (FileEntry, error) {
	index := w.index.encode()
	e := w.index.entry(index, born)
	err := w.flush()
	if err == nil {
		err = w.write([][]byte{index}, len(index))
	}
	if err != nil {
		return FileEntry{}, abort(w, err)
	}
	return e, w.sink.keepFile(w.file, unfinishedName, e.Name())
}

// abort closes the file. The owner of its temporary folder removes it.
func (w *pageFileWriter) abort() { w.file.Close() }
