package cli

import (
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/fuzz/application"
)

// ReadLimited reads a file, or standard input for "-". It fails if the size in bytes exceeds the given limit.
func ReadLimited(c *cobra.Command, path string, most int64) ([]byte, error) {
	in := c.InOrStdin()
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		in = file
	}
	data, err := io.ReadAll(io.LimitReader(in, most+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > most {
		return nil, fmt.Errorf("%s is larger than the limit of %d bytes", path, most)
	}
	return data, nil
}

// InputIsTerminal reports whether the command's standard input is a terminal, on which a user can answer a question.
func InputIsTerminal(c *cobra.Command) bool {
	in := c.InOrStdin()
	if around, ok := in.(*progressReader); ok {
		in = around.Reader
	}
	file, ok := in.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetTermios(int(file.Fd()), unix.TCGETS)
	return err == nil
}

// Files returns ReadLimited for the command c.
func Files(c *cobra.Command) func(path string, most int64) ([]byte, error) {
	return func(path string, most int64) ([]byte, error) { return ReadLimited(c, path, most) }
}

// NewApp returns an application that reads its files and reports its progress through c.
func NewApp(c *cobra.Command, s application.Spec) *application.App {
	progress := func(step string) {
		if SetStep(c, step); step == "" {
			FirstStep(c, nil)
		}
	}

	// Each build of a command would repeat a warning about the toolchain.
	var warned sync.Map
	warn := func(note string) {
		if _, repeated := warned.LoadOrStore(note, true); !repeated {
			Println(c.ErrOrStderr(), "warning:", note)
		}
	}

	app := &application.App{Spec: s, Read: Files(c), Progress: progress, Slow: SlowSteps(c), Warn: warn}
	setTermsSource(c, func() goterms.Terms { return goterms.Of(app.Modules...) })
	return app
}
