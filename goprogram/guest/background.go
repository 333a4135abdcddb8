package guest

import (
	"os"
	"path"
	"reflect"
	"runtime"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// An upgrade ends all goroutines and timers, and New starts its own again. That loses nothing only for a goroutine of
// initialization that has not run since.

// background describes the goroutines, timers and environment of a program whose initialization has just ended.
type background struct {
	creators    []uintptr
	afterFuncs  []uintptr
	environment []string
}

func markBackground() background {
	b := background{environment: os.Environ()}
	if internals == nil {
		return b
	}

	internals.markGoroutines()
	for _, g := range internals.goroutines() {
		b.creators = append(b.creators, g.creator)
	}
	b.afterFuncs = internals.afterFuncs()
	return b
}

// losses returns what an upgrade would lose outside memory. inPlace reports whether the goroutines of the next
// version's New will refer to the loaded objects.
//
// The variables of a goroutine or timer cannot be seen, so this errs towards a loss: one that holds no data counts too.
func (b background) losses(inPlace bool) (losses []state.Loss) {
	add := func(name, text string) {
		if l := (state.Loss{Name: name, Text: text}); !slices.Contains(losses, l) {
			losses = append(losses, l)
		}
	}
	if names := changedEnvironment(b.environment); len(names) > 0 {
		add("os.Setenv", "a method has set an environment variable or removed one, which an upgrade would undo: "+
			strings.Join(names, ", "))
	}
	if internals == nil {
		return append(losses, unsupportedLoss())
	}

	// Each goroutine of initialization must still be there, with its mark.
	missing := slices.Clone(b.creators)
	var others []uintptr
	for _, g := range internals.goroutines() {
		if i := slices.Index(missing, g.creator); i >= 0 && g.marked && inPlace {
			missing = slices.Delete(missing, i, i+1)
		} else {
			others = append(others, g.creator)
		}
	}

	// A method may use the same go statement, so the others can be judged only after all marks are found.
	for _, creator := range others {
		if name := functionName(creator - 1); !slices.Contains(missing, creator) {
			add(name, "a goroutine that "+name+" has started is still waiting, and an upgrade would end it")
		}
	}
	for _, creator := range missing {
		name := functionName(creator - 1)
		add(name, "a goroutine that "+name+" has started may hold data, and an upgrade would start it anew")
	}

	for _, function := range slices.Concat(b.afterFuncs, internals.afterFuncs()) {
		if name := functionName(function); function != reflect.ValueOf(reportBlocked).Pointer() {
			add(name, "an upgrade would lose or repeat the time.AfterFunc timer of "+name)
		}
	}
	return losses
}

// functionName returns the name of the declared function around a code address, in the form that //lockstep:drop
// takes: PACKAGE.FUNCTION or PACKAGE.TYPE.METHOD.
//
// It removes the suffixes that the compiler is known to add, so one directive covers all literals of a function. Any
// other suffix stays, such as the -range1 of a loop over a function. A directive must then repeat it, or has no effect.
func functionName(pc uintptr) string {
	name := runtime.FuncForPC(pc).Name()
	name = strings.NewReplacer("(*", "", ")", "", "[...]", "", "-fm", "", "%2e", ".").Replace(name)
	for { // the numbers of function literals change with the source
		last := path.Ext(name)
		kind := strings.TrimRight(last, "0123456789")
		if kind == last || !slices.Contains([]string{".", ".func", ".gowrap"}, kind) {
			break
		}
		name = strings.TrimSuffix(name, last)
	}
	name = state.MethodName(name)

	// The path of the program's own package differs between versions that lie in different directories.
	if rest, ok := strings.CutPrefix(name, StateConfig.Packages[len(StateConfig.Packages)-1]+"."); ok {
		return PackageName + "." + rest
	}
	return name
}
