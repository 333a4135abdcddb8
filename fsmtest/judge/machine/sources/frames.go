package sources

import (
	"path"
	"reflect"
	"regexp"
	"runtime"
	"strconv"
	"strings"
)

// Module is a module of the user's: the main one, one of go.work, or a directory that a replace directive names.
type Module struct{ Path, Dir string }

var userModules []Module

// standardDir is the folder of the standard library in the names of files, or "" with -trimpath.
var standardDir = func() string {
	f := runtime.FuncForPC(reflect.ValueOf(strings.Fields).Pointer())
	file, _ := f.FileLine(f.Entry())
	return strings.TrimSuffix(file, "strings/strings.go")
}()

// UserFrames returns up to four of the user's innermost frames, as "store/a.go:12, store/b.go:7". It is for the
// deferred function that has recovered a panic. skip is the number of frames to leave out, with 0 for none but its own.
func UserFrames(skip int) string {
	pcs := make([]uintptr, 1024)
	var lines []string
	for _, f := range framesOf(pcs[:runtime.Callers(skip+2, pcs)]) {
		// Beyond Lockstep's call of the machine there is only the generated test.
		if len(lines) == 4 || len(lines) > 0 && isLockstep(f) {
			break
		}
		if line := userLine(f); line != "" {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, ", ")
}

// UserFunction is like UserFrames, but returns the innermost function without its package, as in "(*Store).put".
func UserFunction() string {
	pcs := make([]uintptr, 1024)
	for _, f := range framesOf(pcs[:runtime.Callers(2, pcs)]) {
		if userLine(f) != "" {
			_, name, _ := strings.Cut(path.Base(f.Function), ".")
			return closureSuffix.ReplaceAllString(name, "")
		}
	}
	return ""
}

// closureSuffix matches the numbers in the name of a closure, which change with an edit.
var closureSuffix = regexp.MustCompile(`(\.(func|gowrap|deferwrap)?\d+|-range\d+)+$`)

func framesOf(pcs []uintptr) []runtime.Frame {
	var all []runtime.Frame
	for frames, more := runtime.CallersFrames(pcs), len(pcs) > 0; more; {
		var f runtime.Frame
		f, more = frames.Next()
		all = append(all, f)
	}
	return all
}

// isLockstep reports whether a frame is in the code that Lockstep has added to the user's module.
func isLockstep(f runtime.Frame) bool { return strings.Contains(f.File, "/_lockstep/") }

// userLine returns a frame's place from the root of its module, as "store/a.go:12", or "" if it is not the user's. The
// file decides, since a closure is named after the function into which it was inlined.
func userLine(f runtime.Frame) string {
	if file := UserFile(userModules, f.File); file != "" {
		return file + ":" + strconv.Itoa(f.Line)
	}
	return ""
}

// UserFile returns the name of a stack's file from the root of its module, or "" if that is none of modules.
func UserFile(modules []Module, fullName string) string {
	if isLockstep(runtime.Frame{File: fullName}) || standardDir != "" && strings.HasPrefix(fullName, standardDir) {
		return ""
	}

	// Of nested modules, the innermost counts.
	file := ""
	for _, m := range modules {
		if name, ok := m.cut(fullName); ok && (file == "" || len(name) < len(file)) {
			file = name
		}
	}

	// A version marks a dependency whose path begins with the module's, or a module cache in the module's directory.
	if strings.HasPrefix(file, "vendor/") || strings.Contains(file, "@v") {
		return ""
	}
	return file
}

// cut returns the name of a file from the module's root, and whether it is below that.
func (m Module) cut(file string) (string, bool) {
	if name, ok := strings.CutPrefix(file, m.Dir+"/"); ok && m.Dir != "" {
		return name, true
	}

	// With -trimpath, a file begins with the module's path, and with a version if the module is replaced.
	if versioned, ok := strings.CutPrefix(file, m.Path+"@"); ok {
		_, name, ok := strings.Cut(versioned, "/")
		return name, ok
	}
	return strings.CutPrefix(file, m.Path+"/")
}
