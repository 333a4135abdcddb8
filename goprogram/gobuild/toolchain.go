package gobuild

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"go/version"
	"runtime"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/goversion"
)

// The user's go command compiles the package, and this program's go/types reads the result. So there are two limits:
//
//   - go/types cannot read what a newer Go has compiled. The build then uses an older toolchain, or fails.
//   - Package guest knows the runtimes of goversion.Supported. Any other Go builds a module without that knowledge.

// ownGo is the version of Go that has built this program, Lockstep, as opposed to the user's toolchain.
var ownGo = runtime.Version()

// errExportData is wrapped by the error for a compiled package that the importer cannot read. Even a patch release of
// Go may change the format of export data.
var errExportData = errors.New("the compiler's export data cannot be read")

// withToolchain calls work with the settings s. If this program cannot read what the user's toolchain compiles, it
// switches s to readableToolchain, and may so call work twice.
func (s *settings) withToolchain(ctx context.Context, dir string, work func(context.Context) error) error {
	ctx = context.WithValue(ctx, settingsKey{}, s)
	theirs, own := goversion.Minor(s.goVersion), goversion.Minor(ownGo)
	if theirs != "" && version.Compare(theirs, goversion.Minor(goversion.Newest().Toolchain)) < 0 {
		return fmt.Errorf("go is %s, but Lockstep needs %s: run again with GOTOOLCHAIN=%s, or install that version",
			s.goVersion, goversion.Required(), readableToolchain())
	}

	// A newer minor version is not even tried. Any other toolchain is replaced only after its export data has failed.
	if isNewer := own != "" && version.Compare(theirs, own) > 0; !isNewer {
		err := work(ctx)
		if !errors.Is(err, errExportData) || s.goVersion == readableToolchain() {
			return err
		}
	}

	if err := s.switchToolchain(ctx, dir); err != nil {
		return err
	}
	return work(ctx)
}

// readableToolchain returns the name of a supported toolchain whose output this program can read. It prefers the
// toolchain that has built this program: that one has the same format for certain, and a build from source has left it
// in the module cache.
func readableToolchain() string {
	r, supported := goversion.Lookup(ownGo)
	if !supported {
		return goversion.Newest().Toolchain
	}

	// runtime.Version may have a suffix after a space or a dash, such as the experiments.
	if name, _, _ := strings.Cut(strings.Replace(ownGo, "-", " ", 1), " "); isRelease(name) {
		return name
	}
	return r.Toolchain
}

// isRelease reports whether a version names a toolchain, as go1.26.8 and go1.27rc1 do, and not only a language.
func isRelease(name string) bool { return version.IsValid(name) && version.Lang(name) != name }

// switchToolchain makes the go commands of ctx, whose settings are s, use readableToolchain.
func (s *settings) switchToolchain(ctx context.Context, dir string) error {
	theirs, toolchain := s.goVersion, readableToolchain()
	s.env = append(s.env, "GOTOOLCHAIN="+toolchain)
	s.goVersion = toolchain

	// This fetches the toolchain if need be, and lets it read the go lines of go.mod and go.work.
	cmd := newGoCommand(ctx, dir, append([]string{"list", "-m"}, s.args...)...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	err := cmd.Run()
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil && !strings.Contains(stderr.String(), "go.mod file not found"): // go list explains that later
		return newerGoError(theirs, toolchain, strings.TrimSpace(stderr.String()))
	}

	s.warnings = append(s.warnings, fmt.Sprintf("Go packages are built with %s, since this program cannot read what "+
		"%s compiles. To use %[2]s, install Lockstep with it: %s", toolchain, theirs, installCommand))
	return nil
}

// installCommand builds this program with the user's Go.
const installCommand = "run `go install ./cmd/cluster` in its clone"

// newerGoError explains that neither the user's toolchain, theirs, nor the readable one can be used. refusal is the go
// command's error for the readable toolchain.
func newerGoError(theirs, readable, refusal string) error {
	advice := "Install Lockstep with " + theirs + ": " + installCommand
	if strings.Contains(refusal, "requires go >=") {
		minor := strings.TrimPrefix(goversion.Minor(readable), "go")
		advice += ". Or, if the module and its dependencies need nothing newer, run `go mod edit -go=" + minor + "`"
		if strings.Contains(refusal, "go.work") {
			advice += " and `go work edit -go=" + minor + "`"
		}
	}
	return fmt.Errorf("go is %s, but this program was built with %s, and cannot read what a newer Go compiles. "+
		"%s cannot be used in its place:\n%s\n%s", theirs, ownGo, readable, refusal, advice)
}

// isSupported reports whether package guest knows the runtime of the toolchain.
func (s *settings) isSupported() bool {
	_, supported := goversion.Lookup(s.goVersion)
	return supported || s.goVersion == "" // without a working go command, there will be no module
}

// unsupportedGo returns the beginning and the end of a text that explains the effect of an unsupported toolchain.
func (s *settings) unsupportedGo() (cause, advice string) {
	return fmt.Sprintf("%s is not supported yet, only %s", s.goVersion, goversion.Required()),
		"Build with GOTOOLCHAIN=" + goversion.Newest().Toolchain
}

// warnOfToolchain warns of the features that a module lacks if its toolchain is unsupported.
func (s *source) warnOfToolchain() {
	if s.settings.isSupported() || s.ForHost {
		return
	}
	cause, advice := s.settings.unsupportedGo()
	s.warnings = append(s.warnings, cause+". So upgrades are refused; stories, inspect and diff show no fields; "+
		"every query counts as reading the clock; "+
		"one call may pay for a whole garbage collection; the depth at which a recursion traps may vary; "+
		"and os.Exit and file errors are not explained. "+advice)
}

// runtimeFiles are the files of package guest that use the internals of Go's runtime.
var runtimeFiles = []string{"guest/explain_unsafe.go", "guest/internals_unsafe.go"}

// unsupportedFile returns the file of package guest that takes the place of runtimeFiles.
func (s *settings) unsupportedFile() []byte {
	cause, advice := s.unsupportedGo()
	return fmt.Appendf(nil, "%spackage guest\n\nfunc init() { unsupportedGo.cause, unsupportedGo.advice = %q, %q }\n",
		LanguageVersion, cause, advice)
}
