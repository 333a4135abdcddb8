package real

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/exactrun"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/precompile"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// workFolder is the working directory of a driver. Its contents depend only on the plan and the load.
type workFolder struct {
	*fsutil.TempDir
	request *os.File
}

// newWorkFolder creates a driver's directory, in memory if possible: while one thread waits for a disk, all do. The
// caller must call remove.
func (t *Tracer) newWorkFolder(ctx context.Context, p *plan.Plan, o Options) (w *workFolder, err error) {
	const prefix = "lockstep-exact-"
	w = new(workFolder)
	if inMemory := hostlimit.SharedMemoryDir(); inMemory != "" && o.Scratch == "" && !o.Load.Start().Large() {
		w.TempDir, _ = fsutil.MakeTempDir(inMemory, prefix) // or else on disk
	}
	if w.TempDir == nil {
		if w.TempDir, err = fsutil.MakeTempDir(o.Scratch, prefix); err != nil {
			return nil, err
		}
	}
	if err = t.linkModules(ctx, filepath.Join(w.Path, modulesName), p, o); err == nil {
		err = w.writeRequest(p, o)
	}
	if err != nil {
		return nil, errors.Join(err, w.remove())
	}
	return w, nil
}

// writeRequest writes the request to a file. A pipe would deliver it in pieces of unpredictable size.
func (w *workFolder) writeRequest(p *plan.Plan, o Options) (err error) {
	o.Program, o.Scratch = ownProgram, ownFolder
	o.Dir, o.ModuleCache = filepath.Join(ownFolder, reportName), filepath.Join(ownFolder, modulesName)
	o.Version, o.Rerun, o.Shrink = "", "", "" // these would affect the schedule; publish adds them to the report
	if o.Load, err = exactrun.LinkState(w.Path, o.Load); err != nil {
		return err
	}
	text, err := json.Marshal(driverRequest{Plan: p.String(), Options: o})
	if err != nil {
		return err
	}
	path := filepath.Join(w.Path, requestFile)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		return err
	}
	w.request, err = os.Open(path)
	return err
}

func (w *workFolder) remove() error {
	if w.request != nil {
		_ = w.request.Close() // it was only read
	}
	return w.Remove()
}

// linkModules fills a run's own module cache with the plan's modules. A shared cache would make the run depend on
// earlier ones. Any other module is compiled during the run, which is also deterministic.
func (t *Tracer) linkModules(ctx context.Context, to string, p *plan.Plan, o Options) error {
	_, modules, err := o.Load.Open(p.Workload.Name)
	if err = errors.Join(err, os.Mkdir(to, 0o700)); err != nil {
		return err
	}
	levels := map[canister.OptLevel]bool{canister.OptSpeed: true} // for the replay of the log
	for _, r := range p.Replicas {
		// A replica of the default level finds the code of OptSpeed, and so never uses Winch.
		for _, level := range precompile.Levels(cmp.Or(canister.OptLevel(r.Opt), canister.OptSpeed)) {
			levels[level] = true
		}
	}
	for level := range levels {
		for _, m := range workload.Versions(modules) {
			from := filepath.Join(cmp.Or(o.ModuleCache, t.modules.Path), fmt.Sprintf("exact-%x-%s", sha256.Sum256(m.Wasm), level))
			if err := cmp.Or(ctx.Err(), t.compile(from, m.Wasm, level), linkCompiled(from, to)); err != nil {
				return err
			}
		}
	}
	return nil
}

// compile compiles a module into a folder, once. An invalid module is not an error: its installation reports that.
func (t *Tracer) compile(dir string, wasm []byte, level canister.OptLevel) error {
	once, _ := t.compiled.LoadOrStore(dir, sync.OnceValue(func() error {
		_, err := precompile.Module(dir, level, wasm)
		if _, invalid := errors.AsType[*program.Refusal](err); invalid {
			return nil
		}
		return err
	}))
	return once.(func() error)()
}

func linkCompiled(from, to string) error {
	from, err := filepath.Abs(from)
	if err != nil {
		return err
	}
	files, err := os.ReadDir(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, f := range files {
		if filepath.Ext(f.Name()) != ".compiled" {
			continue
		}
		if err := os.Symlink(filepath.Join(from, f.Name()), filepath.Join(to, f.Name())); err != nil &&
			!errors.Is(err, fs.ErrExist) { // two canisters may have one module
			return err
		}
	}
	return err
}

// readResult reads the driver's answer, and publishes its report.
func (w *workFolder) readResult(p *plan.Plan, o Options) (Result, error) {
	var answer driverResponse
	text, err := os.ReadFile(filepath.Join(w.Path, responseFile))
	if err == nil {
		err = json.Unmarshal(text, &answer)
	}
	if err != nil {
		return Result{}, fmt.Errorf("read the answer of the exact run: %w", err)
	}
	wording.Import(&answer.Result.Verdict, answer.Wordings)
	verdict := answer.Result.Verdict
	if answer.Error != "" {
		err = errors.New(strings.ReplaceAll(answer.Error, filepath.Join(ownFolder, reportName), o.Dir))
		verdict = check.Failed(err)
	}
	return answer.Result, errors.Join(err, w.publish(p, o, &verdict))
}

// abortedResult returns the result of a run whose driver process was interrupted or killed before it could write one.
func (w *workFolder) abortedResult(p *plan.Plan, o Options) (Result, error) {
	result := Result{Interrupted: true, Verdict: check.Unfinished("the exact run was aborted")}
	return result, w.publish(p, o, &result.Verdict)
}

// publish copies the driver's report to Options.Dir, and adds the header fields that were withheld from the driver to
// keep the run reproducible. If v is not nil, it also writes the files that are derived from the history.
func (w *workFolder) publish(p *plan.Plan, o Options, v *check.Verdict) error {
	from := filepath.Join(w.Path, reportName)
	if info, err := os.Stat(filepath.Join(from, report.HistoryFile)); err != nil || info.Size() == 0 {
		return nil // the run recorded nothing
	}
	err := errors.Join(completeHeader(filepath.Join(from, report.HistoryFile), o),
		completeHeader(filepath.Join(from, report.FaultsFile), o))
	if err == nil {
		err = os.CopyFS(o.Dir, os.DirFS(from))
	}
	if err == nil {
		err = o.saveInterfaces() // those that the driver got have no field names
	}
	if err != nil || v == nil {
		return err
	}
	return report.Complete(o.Dir, p.String(), *v)
}

// completeHeader adds o.Version, o.Rerun and o.Shrink to the header of a history file.
func completeHeader(path string, o Options) error {
	old, err := os.Open(path)
	if err != nil {
		return err
	}
	defer old.Close()
	lines := bufio.NewReader(old)
	first, err := lines.ReadBytes('\n')
	if err != nil {
		return nil // the driver was killed before it wrote a line
	}
	h := history.NewScanner(bytes.NewReader(first), path, 0).Header()
	h.Program, h.Rerun, h.Shrink = o.Version, o.Rerun, o.Shrink
	return fsutil.Replace(path, 0o644, func(f *os.File) error {
		r, err := history.NewRecorder(history.RecorderConfig{Header: h, Out: f})
		if err == nil {
			err = r.Flush()
		}
		if err == nil {
			_, err = lines.WriteTo(f)
		}
		return err
	})
}
