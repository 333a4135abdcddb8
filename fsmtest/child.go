package fsmtest

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"sync"
	"time"
)

// ownJob returns the job that the parent process passed in the environment. ok is false if this is not a child process.
func ownJob() (job childJob, ok bool) {
	err := json.Unmarshal([]byte(os.Getenv(childVariable)), &job)
	return job, err == nil
}

// stallTime is the real time for which a simulated cluster may make no progress before the child process gives up.
const stallTime = 5 * time.Second

const endedByUser = "New or the machine ended the test"

// outOfTime is the reason that a child process reports when the test with pauses between commands reaches its time
// limit, clockTime.
const outOfTime = "it reached its time limit. " +
	"Virtual time passes slowly or not at all while a goroutine of the machine wakes often, spins, or waits for a socket."

// child is the main function of a child process. It runs the job in virtual time, writes the verdict to e.File, and
// exits the process, even if the state machines have leaked goroutines.
func (rn *runner) child(job childJob) {
	var mu sync.Mutex
	var reported verdict
	// Write a provisional verdict. The file's existence tells the parent that the test's set-up has succeeded.
	verdict{Unfinished: endedByUser}.write(job.File)
	end := func(unfinished string) {
		mu.Lock()
		reported.Unfinished = unfinished
		reported.write(job.File)
		os.Exit(0)
	}
	rn.addTally = func(t tally) {
		mu.Lock()
		defer mu.Unlock()
		reported.add(t)
	}
	orphaned := func() bool { return false } // the kernel kills a deterministic child when its parent exits
	if job.Manner == ordinary {
		parent := os.Getppid()
		orphaned = func() bool { return os.Getppid() != parent }
	}
	go keepRealTime(func(now time.Duration) {
		switch moved := time.Duration(movedAt.Load()); {
		case orphaned():
			end("")
		case job.Part == clockPart && now > clockTime:
			end(outOfTime)
		case job.Part == clusterPart && now-moved > stallTime:
			end("a cluster stood still. Virtual time cannot pass while a goroutine of the machine spins, or waits for a socket or a mutex.")
		}
	})
	work := map[string]func(childJob, reporter){clockPart: rn.withPauses, clusterPart: rn.inClusters}[job.Part]
	bubble(func() {
		work(job, func(f *finding, seed uint64) {
			text := rn.report(f)
			mu.Lock()
			defer mu.Unlock()
			if reported.Text == "" {
				reported.Trace = fmt.Sprintln(time.Now().UnixNano(), rand.Uint64(), text)
			}
			reported.Text, reported.Note, reported.Seed = text, f.note, seed
			reported.write(job.File)
		})
		end("")
	})
	end(endedByUser)
}

// write stores the verdict in file as JSON. It replaces the file atomically, since the process may exit at any moment.
func (v verdict) write(file string) {
	text, err := json.Marshal(v)
	if err == nil {
		err = os.WriteFile(file+".new", text, 0o600)
	}
	if err == nil {
		err = os.Rename(file+".new", file)
	}
	if err != nil {
		panic(fmt.Sprintf("fsmtest: write the verdict: %v", err))
	}
}

// outputTail is an io.Writer that keeps the last outputTailSize bytes of a child process's output.
type outputTail struct{ text []byte }

// outputTailSize is large enough for the goroutine stacks that follow a fatal error.
const outputTailSize = 1 << 20

func (w *outputTail) Write(p []byte) (int, error) {
	w.text = append(w.text, p...)
	w.text = w.text[max(0, len(w.text)-outputTailSize):]
	return len(p), nil
}

var fatalLine = regexp.MustCompile(`(?m)^(panic: |fatal error: |\s*--- FAIL.*\n +\w).*`)

// reason returns the line that says why the child ended, or else its last line.
func (w *outputTail) reason() string {
	text := strings.TrimSpace(string(w.text))
	if fatal := fatalLine.FindString(text); fatal != "" {
		text = fatal
	}
	if text == "" {
		return ""
	}
	return "\n    " + strings.TrimSpace(text[strings.LastIndexByte(text, '\n')+1:])
}
