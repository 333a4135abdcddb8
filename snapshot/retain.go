package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/layout"
)

// SetAside quarantines a checkpoint: List no longer returns it, and its directory is kept as evidence, with the reason.
// The store calls it on corruption.
func (s *Store) SetAside(id string, reason error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.quarantineLocked(id, reason)
}

func (s *Store) quarantineLocked(id string, reason error) error {
	from, to := join(s.config.Dir, id), join(s.config.Dir, layout.QuarantinePrefix+id)
	delete(s.published, id)

	// Several readers can find the same corruption. For the later ones, the target is the evidence itself.
	if _, err := s.fs.List(from); !errors.Is(err, fs.ErrNotExist) {
		if err := removeAll(s.fs, to); err != nil {
			return fmt.Errorf("quarantine checkpoint %s: %w", id, err)
		}
	}
	if err := ignoreMissing(s.fs.Rename(from, to)); err != nil {
		return fmt.Errorf("quarantine checkpoint %s: %w", id, err)
	}

	s.writeReason(to, reason)
	if s.config.OnDamage != nil {
		s.config.OnDamage(id, reason)
	}
	return s.dropQuarantinedLocked()
}

// blameSharers quarantines the checkpoints that have a hard link to the page file of c that err reports as corrupt. A
// replica would otherwise start from each in turn, and look healthy until it has verified that file again. It returns
// err, joined with any errors of its own.
func (s *Store) blameSharers(c *Checkpoint, err error) error {
	corrupt := c.corruptPageFile(err)
	if corrupt == nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	errs := []error{err}
	for _, p := range s.newestFirstLocked() {
		if id := p.name.String(); s.hasFile(id, corrupt) {
			errs = append(errs, s.quarantineLocked(id, err))
		}
	}
	return errors.Join(errs...)
}

// corruptPageFile describes the page file of c that err reports as corrupt, or returns nil.
func (c *Checkpoint) corruptPageFile(err error) fs.FileInfo {
	damage, found := errors.AsType[*Damage](err)
	if !found {
		return nil
	}
	for _, m := range c.Memories {
		for _, l := range m.Layers {
			if l.path == damage.File {
				info, _ := l.file.Stat() // nil after an error
				return info
			}
		}
	}
	return nil
}

// hasFile reports whether a checkpoint has that very file, and not a copy under its name.
func (s *Store) hasFile(id string, file fs.FileInfo) bool {
	f, err := s.fs.Open(join(s.config.Dir, id, file.Name()))
	if err != nil {
		return false
	}
	defer f.Close()
	info, err := f.Stat()
	return err == nil && os.SameFile(info, file)
}

// writeReason records the reason for operators. Write errors are ignored: the quarantined files are useful without it.
func (s *Store) writeReason(dir string, reason error) {
	f, err := s.fs.Create(join(dir, reasonName))
	if err != nil {
		return
	}
	defer f.Close()
	_, _ = f.WriteAt([]byte(reason.Error()+"\n"), 0)
}

// dropQuarantinedLocked limits the number of quarantined checkpoints, keeping those with the highest index.
func (s *Store) dropQuarantinedLocked() error {
	entries, err := s.fs.List(s.config.Dir)
	if err != nil {
		return fmt.Errorf("list quarantined checkpoints: %w", err)
	}
	var corrupted []layout.Checkpoint
	for _, e := range entries {
		if n, ok := layout.ParseQuarantined(e); ok {
			corrupted = append(corrupted, n)
		}
	}
	slices.SortFunc(corrupted, layout.Checkpoint.Compare)
	var errs []error
	for i := 0; i < len(corrupted)-max(s.config.KeepDamaged, 0); i++ {
		errs = append(errs, removeAll(s.fs, join(s.config.Dir, layout.QuarantinePrefix+corrupted[i].String())))
	}
	return errors.Join(errs...)
}

// admits returns an error if a received checkpoint belongs to another cluster, is older than the newest local one, or
// conflicts with a local one of the same log entry.
func (s *Store) admits(m *Manifest) error {
	if reason := s.foreign(m); reason != "" {
		return errors.New(reason)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, p := range s.published {
		if p.name.Index > m.Index {
			return fmt.Errorf("it is of index %d, older than %s which this replica has", m.Index, id)
		}
	}
	return s.agreesLocked(m)
}

func (s *Store) agrees(m *Manifest) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.agreesLocked(m)
}

// agreesLocked refuses a checkpoint that conflicts with a local checkpoint of the same log entry.
func (s *Store) agreesLocked(m *Manifest) error {
	for id, p := range s.published {
		if p.name.Index == m.Index && (p.name.Term != m.Term || p.root != m.Root) {
			return fmt.Errorf("at index %d it has term %d and state root %v, %s has state root %v: the states have diverged", m.Index, m.Term, m.Root, id, p.root)
		}
	}
	return nil
}

// retainLocked removes the checkpoints that keptLocked leaves out, such as those that a merge has replaced. A
// checkpoint that is pinned as the base of a new one is left for a later call. The folders are durably renamed before
// any of their files is removed, so a crash cannot leave a partial checkpoint.
func (s *Store) retainLocked() error {
	var temps []string
	all := s.newestFirstLocked()
	kept := s.keptLocked(all)
	for _, p := range all {
		if slices.Contains(kept, p) || s.pins[p.name.String()] > 0 {
			continue
		}
		temp, err := s.hideLocked(p.name.String())
		if err != nil {
			return err
		}
		temps = append(temps, temp)
	}
	if len(temps) == 0 {
		return nil
	}

	if err := s.fs.SyncDir(s.config.Dir); err != nil {
		return fmt.Errorf("remove checkpoints: %w", err)
	}
	s.dropMarksLocked()

	var errs []error
	for _, temp := range temps {
		errs = append(errs, removeAll(s.fs, temp))
	}
	return errors.Join(errs...)
}

// hideLocked removes a checkpoint from the list and renames its folder to a temporary name.
func (s *Store) hideLocked(id string) (string, error) {
	temp := join(s.config.Dir, layout.TempPrefix+"removed-"+id)
	if err := removeAll(s.fs, temp); err != nil {
		return "", err
	}
	if err := s.fs.Rename(join(s.config.Dir, id), temp); err != nil {
		return "", fmt.Errorf("remove checkpoint %s: %w", id, err)
	}
	delete(s.published, id)
	return temp, nil
}
