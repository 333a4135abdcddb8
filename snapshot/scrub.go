package snapshot

import "crypto/sha256"

// Prove verifies every byte of the layer l against the manifest. It reads the file in batches and caches nothing. It
// returns nil early if stop returns true. If it finds corruption and the checkpoint belongs to a Store, it quarantines
// the checkpoint.
func (m *MemoryFile) Prove(l *PageFile, h Hashing, stop func() bool) error {
	return m.in.blamed(l.scrub(h, stop))
}

// ProveTrees verifies every byte of the checkpoint's tree files. They are small: 48 bytes for each 4 MiB of memory. If
// it finds corruption and the checkpoint belongs to a Store, it quarantines the checkpoint.
func (c *Checkpoint) ProveTrees() error { return c.blamed(c.scrubTrees()) }

func (c *Checkpoint) scrubTrees() error {
	verified := map[TreeFile]bool{}
	for _, m := range c.Memories {
		for _, l := range m.Layers {
			if t := l.Entry.Tree.File; !verified[t] {
				verified[t] = true
				if err := t.verify(l.tree.file, l.tree.path); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (p *PageFile) scrub(h Hashing, stop func() bool) error {
	start := int64(p.Entry.Pages * PageSize)
	hashes := int64(p.Entry.Pages * hashBytes)
	ranges := int64(p.Entry.indexBytes()) - footerBytes - hashes
	digest := sha256.New()
	digest.Write([]byte(digestContext))
	add := func(off, n int64) ([]byte, error) {
		b := make([]byte, n)
		err := readFull(p.file, p.path, b, off)
		digest.Write(b)
		return b, err
	}
	if _, err := add(start, ranges); err != nil {
		return err
	}
	pages := takeBatch()
	defer pages.release()
	check := pageCheck{hashing: h, workers: 1, rest: new(rest)}
	for at := uint64(0); at < p.Len() && !stop(); at += batchPages {
		n := min(p.Len()-at, batchPages)
		wanted, err := add(start+ranges+int64(at)*hashBytes, int64(n)*hashBytes)
		if err != nil {
			return err
		}
		check.index = &pageIndex{hashes: wanted, pages: n}
		if err := readFull(p.file, p.path, pages[:n*PageSize], p.offset(at)); err != nil {
			return err
		}
		if bad, fault := check.run(0, pages[:n*PageSize]); fault != "" {
			return &Damage{File: p.path, Offset: p.offset(at + bad), Fault: fault}
		}
	}
	if stop() {
		return nil
	}
	if _, err := add(start+ranges+hashes, footerBytes); err != nil {
		return err
	}
	if Digest(digest.Sum(nil)) != p.Entry.Digest {
		return &Damage{File: p.path, Offset: start, Fault: "SHA-256 of the page index is not the manifest's"}
	}
	return nil
}
