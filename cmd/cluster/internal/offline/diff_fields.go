package offline

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// fieldDifference is how the state of a Go program differs, by field names.
type fieldDifference struct {
	Name string `json:"name"`
	gostate.Changes
	// Error says why the fields could not be compared.
	Error string `json:"error,omitempty"`
}

// shownChanges is the number of changes that diff lists for a program.
const shownChanges = 200

// fieldDifferences compares, at --path, the Go programs whose memories differ in d.
func (o *diffOptions) fieldDifferences(d *replay.StateDifference,
	sides [2][]statesource.Canister) ([]fieldDifference, error) {
	var found []fieldDifference
	for _, c := range d.Canisters {
		if c.Only != "" || c.Pages == 0 {
			continue
		}

		changes, err := o.compareProgram(c.Name, sides)
		switch {
		case errors.Is(err, gostate.ErrNotGo):
		case lacksFields(err):
			found = append(found, fieldDifference{Name: c.Name, Error: err.Error()})
		case err != nil:
			return nil, fmt.Errorf("canister %s: %w", c.Name, err)
		default:
			found = append(found, fieldDifference{Name: c.Name, Changes: changes})
		}
	}
	return found, nil
}

func (o *diffOptions) compareProgram(name string, sides [2][]statesource.Canister) (gostate.Changes, error) {
	step := "comparing the fields of " + name
	o.setStep(step)

	var states [2]*gostate.State
	for i, canisters := range sides {
		at := slices.IndexFunc(canisters, func(c statesource.Canister) bool { return c.Name == name })
		if at < 0 {
			return gostate.Changes{}, gostate.ErrNotGo
		}
		var err error
		if states[i], err = canisters[at].Open(); err != nil {
			return gostate.Changes{}, err
		}
	}

	if os.Getenv("GOGC") == "" {
		// The kept pages are most of the heap, and by default the collector would let it double.
		defer debug.SetGCPercent(debug.SetGCPercent(25))
	}
	options := gostate.Options{Values: shownChanges, Familiar: !o.asJSON, KeepPages: true}
	options.Progress = func(values uint64) { o.setStep(step + ": " + display.Count(values, "value")) }
	return gostate.Compare(states[0], states[1], o.path, options)
}

// print prints the changes, or why there are none to show. It reports whether they replace the differing bytes.
func (d *fieldDifference) print(w io.Writer, path string) (replacesBytes bool) {
	count := uint64(len(d.List)) + d.More
	defer func() {
		for _, part := range d.Opaque {
			fmt.Fprintf(w, "  not compared: %s\n", part)
		}
	}()

	switch {
	case d.Error != "":
		fmt.Fprintf(w, "%s: %s\n", d.Name, d.Error)
		return false
	case count == 0 && d.Incomplete != "":
		fmt.Fprintf(w, "%s: no difference was found in its fields, but %s\n", d.Name, d.Incomplete)
		return false
	case count == 0 && len(d.Opaque) > 0:
		fmt.Fprintf(w, "%s: no difference was found in its fields, but not all of them can be compared\n", d.Name)
		return false
	case count == 0 && path != "":
		fmt.Fprintf(w, "%s: nothing differs at %s, but its memory differs elsewhere\n", d.Name, path)
		return true
	case count == 0:
		fmt.Fprintf(w, "%s: no field differs, but its memory does. Package variables, closures, garbage and the Go "+
			"runtime are not fields.\n", d.Name)
		return false
	case count == 1:
		fmt.Fprintf(w, "%s: 1 field differs\n", d.Name)
	default:
		fmt.Fprintf(w, "%s: %d fields differ\n", d.Name, count)
	}

	for _, change := range d.List {
		fmt.Fprintf(w, "  %s\n", change)
	}
	if d.More > 0 {
		fmt.Fprintf(w, "  and %d more (--path compares a part)\n", d.More)
	}
	if d.Incomplete != "" {
		fmt.Fprintf(w, "  there may be more: %s\n", d.Incomplete)
	}
	return true
}
