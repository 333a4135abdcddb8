package campaign

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// The files in a shard's folder.
const (
	summaryFile = "shard.json"
	// refusedFile says that a later shard could not use the folder, so the summary may be of an earlier campaign.
	refusedFile = "shard.refused"
)

const (
	formatVersion   = 1
	maxSummaryBytes = 64 << 20
)

// State says how a shard has ended.
type State string

// The states. OutOfTime is for a budget that ended before the seeds did, and Failed for an error of the command.
const (
	Running     State = "running"
	Finished    State = "finished"
	OutOfTime   State = "out-of-time"
	Interrupted State = "interrupted"
	Failed      State = "failed"
)

// Identity is what all shards of a campaign share.
type Identity struct {
	// Build identifies the executable, and Program the modules, state and other files that it was given. Program is ""
	// until they have been read.
	Build   string `json:"build"`
	Program string `json:"program"`
	// Command is the command line, without the flags that may differ between shards.
	Command string `json:"command"`
	// Seeds is nil for a fuzz campaign.
	Seeds *Range `json:"seeds,omitempty"`
}

// Summary is the stored result of one shard.
type Summary struct {
	Version int   `json:"version"`
	Shard   Shard `json:"shard"`
	Identity
	Started time.Time     `json:"started"`
	Took    time.Duration `json:"took_ns"`
	State   State         `json:"state"`
	Error   string        `json:"error,omitempty"`
	// Next is the shard's lowest seed that has not run to its end, or 0 if there is none.
	Next uint64 `json:"next,omitempty"`
	// Notice has sentences about what was not checked, such as the user's properties, or is "".
	Notice string `json:"notice,omitempty"`
	// NeedsUpdates is set by chaos --fail-on never-succeeded, which the merge judges.
	NeedsUpdates bool `json:"needs_updates,omitempty"`
	// Blocks and NotGenerated are those of a native search, as in package runner.
	Blocks       []runner.Block `json:"blocks,omitempty"`
	NotGenerated string         `json:"not_generated,omitempty"`
	// Terms word the merged text and page for a user with Go packages.
	Terms goterms.Terms `json:"go_names,omitempty"`
	// Wordings are the parts of the causes' names and sentences. A shard without Terms has none.
	Wordings []wording.Text `json:"go_wordings,omitempty"`
	Paths
	Tally
}

// AddFinding is like AddFailure with the sentence of e, and keeps the parts of both texts.
func (s *Summary) AddFinding(cause, sentence wording.Text, j verdict.Verdict, e Example) bool {
	e.Sentence = sentence.String()
	isNew := s.AddFailure(cause.String(), j, e)
	if len(s.Terms) == 0 {
		return isNew
	}

	// The tally shortens the texts, and keeps only a few examples.
	var added, kept wording.Book
	wording.Import(&added, s.Wordings)
	wording.Record(&added, cause.Edited(textfile.Shorten(cause.String(), maxName)))
	wording.Record(&added, sentence.Edited(textfile.Shorten(e.Sentence, maxSentence)))
	for _, c := range s.Causes {
		wording.Record(&kept, wording.Of(&added, c.Name))
		for _, example := range c.Examples {
			wording.Record(&kept, wording.Of(&added, example.Sentence))
		}
	}
	s.Wordings = wording.Export(&kept)
	return isNew
}

// readSummary reads and validates the summary in dir.
func readSummary(dir string) (*Summary, error) {
	f, err := os.Open(filepath.Join(dir, summaryFile))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxSummaryBytes))
	if err != nil {
		return nil, err
	}
	return parseSummary(text)
}

func parseSummary(text []byte) (*Summary, error) {
	var head struct{ Version int }
	if err := json.Unmarshal(text, &head); err != nil {
		return nil, err
	}
	if head.Version != formatVersion {
		return nil, fmt.Errorf("it has format %d, and this program reads format %d", head.Version, formatVersion)
	}
	s := &Summary{}
	if err := json.Unmarshal(text, s); err != nil {
		return nil, err
	}
	switch {
	case s.Shard.Count == 0 || s.Build == "" || s.Command == "":
		return nil, errors.New("it does not name its shard, build and command")
	case !slices.Contains([]State{Running, Finished, OutOfTime, Interrupted, Failed}, s.State):
		return nil, fmt.Errorf("unknown state %.40q", s.State)
	case s.Seeds != nil && (s.Seeds.First == 0 || s.Seeds.First > s.Seeds.Last):
		return nil, fmt.Errorf("invalid seeds %s", s.Seeds)
	case slices.Contains(s.Causes, nil):
		return nil, errors.New("a cause is null")
	case slices.ContainsFunc(s.Causes, func(c *Cause) bool { return !c.Judgement.IsGeneric() }):
		return nil, errors.New("a cause has an unknown judgement")
	}
	return s, nil
}

// Recorder keeps the Summary of a running shard on disk.
type Recorder struct {
	Summary
	dir   string // "" if the summary stays in memory
	saved time.Time
}

// saveEvery is the least time between two writes of Progress.
const saveEvery = 5 * time.Second

// Begin claims dir for a shard, and writes its first summary. It refuses a folder with another shard's summary, unless
// that shard failed before its first run. It then marks the folder, so that the old result cannot pass for the new one.
func Begin(dir string, shard Shard, id Identity) (*Recorder, error) {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return nil, err
	}
	claim, err := os.OpenFile(filepath.Join(dir, summaryFile), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err == nil {
		err = claim.Close()
	} else if errors.Is(err, fs.ErrExist) {
		if old, err := readSummary(dir); err != nil || old.State != Failed || old.Runs.Total() > 0 {
			return nil, errors.Join(
				fmt.Errorf("%s holds the result of a shard already: remove it, or name another folder", dir),
				MarkRefused(dir))
		}
		err = nil
	}
	if err == nil {
		err = os.RemoveAll(filepath.Join(dir, refusedFile))
	}
	if err != nil {
		return nil, err
	}
	r := BeginInMemory(shard, id)
	r.dir = dir
	return r, r.Save()
}

// BeginInMemory returns a Recorder that writes no file.
func BeginInMemory(shard Shard, id Identity) *Recorder {
	s := Summary{Version: formatVersion, Shard: shard, Identity: id, Started: time.Now(), State: Running}
	return &Recorder{Summary: s}
}

// MarkRefused records that a shard for dir did not start. It does nothing unless dir has an earlier shard's summary.
func MarkRefused(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, summaryFile)); err != nil {
		return nil // Merge cannot read it either
	}
	note := fmt.Sprintf("A shard could not use this folder at %s.\n", time.Now().Format(time.RFC3339))
	return os.WriteFile(filepath.Join(dir, refusedFile), []byte(note), 0o666)
}

// Progress saves the summary now if urgent is set, and otherwise from time to time. Write errors are ignored: the
// summary on disk still says Running, and the final Save reports a lasting error.
func (r *Recorder) Progress(urgent bool) {
	if urgent || time.Since(r.saved) > saveEvery {
		_ = r.Save()
	}
}

// Save replaces the summary on disk atomically.
func (r *Recorder) Save() error {
	r.saved, r.Took = time.Now(), time.Since(r.Started)
	if r.dir == "" {
		return nil
	}
	text, err := json.MarshalIndent(&r.Summary, "", "  ")
	if err != nil {
		return err
	}
	return fsutil.WriteFile(filepath.Join(r.dir, summaryFile), append(text, '\n'), 0o666)
}
