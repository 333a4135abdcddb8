package real

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// The paths that the driver process of an exact run and its replicas use. They are the same in every run, so that they
// cannot affect the schedule.
const (
	ownProgram = "/proc/self/exe"
	ownFolder  = "/proc/self/cwd"

	reportName, modulesName, requestFile, responseFile = "report", "modules", "request", "answer"
)

// driverRequest is the driver's standard input.
type driverRequest struct {
	Plan string
	Options
	// These hide the fields of Options that JSON cannot encode.
	Progressed, Interrupt, Command *struct{}
}

// driverResponse is the result of an exact run, which the driver process writes to the file responseFile.
type driverResponse struct {
	Result Result
	Error  string
	// Wordings are the parts of the verdict's texts, which its own JSON lacks.
	Wordings []wording.Text
}

// Drive is the main function of the process that a Tracer starts. It reads a request from the reader, runs its plan,
// and writes the progress to out. The result goes to a file in the working directory. Drive does nothing if the input
// is empty.
func Drive(in io.Reader, out io.Writer) error {
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	var q driverRequest
	if err := json.NewDecoder(in).Decode(&q); errors.Is(err, io.EOF) {
		return nil
	} else if err != nil {
		return fmt.Errorf("read the request for an exact run: %w", err)
	}
	p, err := plan.Parse(strings.NewReader(q.Plan), requestFile)
	if err != nil {
		return err
	}
	o, lines := q.Options, json.NewEncoder(out)
	o.Interrupt = interrupted.Done()
	o.Progressed = func(p Progress) { _ = lines.Encode(p) } // always, so that a reader does not change the run
	var answer driverResponse
	if answer.Result, err = Run(context.Background(), p, o); err != nil {
		answer.Error = err.Error()
	}
	answer.Wordings = wording.Export(&answer.Result.Verdict)
	text, err := json.Marshal(answer)
	if err != nil {
		return err
	}
	return os.WriteFile(responseFile, text, 0o600)
}
