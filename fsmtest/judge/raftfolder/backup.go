package raftfolder

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"regexp"
)

// sumsFile has the checksums of a backup, whose meta.json has no CRC.
const sumsFile = "SHA256SUMS"

// verifySums checks both files of a backup.
func verifySums(ctx context.Context, dir string) error {
	list, err := openRegular(dir, sumsFile)
	if err != nil {
		return err
	}
	defer list.Close()
	sums, err := io.ReadAll(io.LimitReader(list, maxMetaBytes))
	if err != nil {
		return err
	}

	for _, name := range []string{metaFile, stateFile} {
		sum := sha256.New()
		if _, err := hashFile(ctx, sum, dir, name); err != nil {
			return err
		}
		line := fmt.Sprintf(`(?m)^%x [ *](\./)?%s\r?$`, sum.Sum(nil), regexp.QuoteMeta(name))
		if !regexp.MustCompile(line).Match(sums) {
			return &corruption{dir, "the checksum of " + name + " in " + sumsFile + " is wrong or missing"}
		}
	}
	return nil
}

// checkNoBackup returns an error for a backup, which cannot be one of several nodes. A cluster that was restored from
// it may have the same members, and other entries at its term and index, so a comparison could accuse healthy nodes.
func (n *Node) checkNoBackup() error {
	if s := n.Newest(); s != nil && s.isBackup {
		return fmt.Errorf("%s is a backup, which need not share the others' history: drill it on its own", n.Dir)
	}
	return nil
}
