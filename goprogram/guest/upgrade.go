package guest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"reflect"
	"runtime/debug"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// The generated main package sets these.
var (
	// StateConfig describes the user's packages to package state.
	StateConfig state.Config
	// PackageName is the name of the program's own package.
	PackageName string
	// Hazards has what the source shows that an upgrade may damage, and that cannot be seen in memory.
	Hazards []state.Loss
)

// Watch adds a package variable to StateConfig. The user's packages call it as they are initialized.
func Watch(v state.Variable) { StateConfig.Variables = append(StateConfig.Variables, v) }

// installed is what an upgrade compares the program with.
var installed struct {
	baseline   *state.Baseline
	background background
	ofNew      background // as it was when New returned
}

// During an upgrade, stable memory has a header and then the saved state. The header is the canister's version and the
// length of the saved state, each in 8 bytes, little-endian. Between upgrades, stable memory is zero.
const (
	headerSize = 16
	pageSize   = 64 << 10
)

// install creates the state. It runs the goroutines that New has started, so that they cannot overwrite a state that
// is loaded afterwards.
func (p Program) install(arg []byte) *state.Baseline {
	if internals != nil {
		StateConfig.Heap = internals
		StateConfig.TypesByString = internals.pointerTypes
	}
	limitMemory()

	// The same source gives another module with coverage, or with another release of this package. Its code and data
	// then lie at other addresses.
	config := StateConfig
	config.Source = config.Build
	config.Build += fmt.Sprint(reflect.ValueOf(p.Bind).Pointer(), reflect.ValueOf(&installed).Pointer())

	var root any
	var names state.ArgumentNames
	installed.baseline = state.NewBaseline(config, storedForm(arg), func() any {
		root, names = p.create(bytes.Clone(arg)) // New's parameters may alias it
		runGoroutines()
		return root
	})
	installed.baseline.NoteArgument(names)
	installed.ofNew = markBackground()
	publish(root)
	prepareJSON()
	return installed.baseline
}

// endInitialization notes the state of the program outside its data. Later changes fail an upgrade.
func endInitialization() {
	runGoroutines()
	installed.baseline.Settle()
	installed.background = markBackground()
	if installed.baseline.Migrated() { // the next upgrade would not repeat the migration
		installed.background.creators = installed.ofNew.creators
		installed.background.environment = installed.ofNew.environment
	}
}

// trapUpgrade ends an upgrade that has failed with err. Package gobuild recognizes the refusals by their beginning.
func trapUpgrade(refusal string, err error) {
	if errors.As(err, new(state.MarshalerError)) {
		refusal = "a marshaler has failed: "
	}

	text := errorText(err)
	if reasons := new(*state.Refusal); errors.As(err, reasons) && len(text) > maxRefusal {
		fmt.Fprintln(os.Stderr, refusal+text)
		text = (*reasons).Abridged(maxRefusal, "(the program's log has the whole text) ")
	}
	trap(refusal + text)
}

// maxRefusal leaves room for the beginning of a refusal in the 2 KiB of a trap's text.
const maxRefusal = 1900

// PreUpgrade saves the state in stable memory.
func PreUpgrade() {
	run(func() {
		debug.SetGCPercent(-1) // the heap is about to be discarded
		now := state.Moment{Clock: time.Now().UnixNano(),
			Losses: append(installed.background.losses(installed.baseline.Complete()), Hazards...)}
		if internals != nil {
			now.Origin = *internals.monotonicOrigin()
		}
		parts, err := state.Save(installed.baseline, now)
		if err != nil {
			trapUpgrade("the state cannot be saved: ", err)
		}
		putSaved(parts)
	})
}

// putSaved writes the header and the parts of a saved state to stable memory. Replicas recognize by this name that a
// module can save a large state (node/preflight).
func putSaved(parts [][]byte) {
	var size uint64
	for _, part := range parts {
		size += uint64(len(part))
	}
	pages := (headerSize + size + pageSize - 1) / pageSize
	if have := stablePages(); pages > have && stableGrow(pages-have) < 0 {
		trap("the state cannot be saved: it does not fit into stable memory: raise StableBytes")
	}

	header := binary.LittleEndian.AppendUint64(nil, canisterVersion())
	stableWrite(0, binary.LittleEndian.AppendUint64(header, size))
	at := uint64(headerSize)
	for _, part := range parts {
		stableWrite(at, part)
		at += uint64(len(part))
	}
}

// PostUpgrade calls New, and loads the saved state into its result.
func (p Program) PostUpgrade() {
	run(func() {
		requireInternals()
		percent := debug.SetGCPercent(-1) // nearly all that is allocated stays
		switch err := p.restore(takeSaved()); {
		case errors.Is(err, state.ErrNoState):
			trap("the old module has saved no state: it is not a Go package, or --skip-pre-upgrade skipped its " +
				"hook. To start from an empty state, reinstall")
		case err != nil:
			trapUpgrade("the state cannot be kept: ", err)
		}
		for _, library := range installed.baseline.RestartedMetrics() {
			fmt.Fprintln(os.Stderr, "note: the upgrade has started the metrics of "+library+" again")
		}
		for _, warning := range installed.baseline.Warnings() {
			println(state.WarningPrefix + warning)
		}

		debug.SetGCPercent(percent)
		collectIfDue()
		endInitialization()
	})
}

// takeSaved returns the state that this upgrade has saved, or nil, and erases it.
func takeSaved() []byte {
	if stablePages() == 0 {
		return nil
	}

	header := stableRead(0, headerSize)
	version, size := binary.LittleEndian.Uint64(header), binary.LittleEndian.Uint64(header[8:])
	// The version differs if another kind of module has run since the state was saved.
	if version+1 != canisterVersion() || size > min(stablePages()*pageSize-headerSize, 1<<32) {
		return nil
	}

	data, zeros := stableRead(headerSize, size), make([]byte, min(headerSize+size, pageSize))
	for at := uint64(0); at < headerSize+size; at += pageSize {
		stableWrite(at, zeros)
	}
	return data
}

func (p Program) restore(data []byte) error {
	header, err := state.ReadHeader(data)
	if err != nil {
		return err
	}
	resumeClock(header)

	// New gets the old version's argument again, unless the upgrade has one of its own.
	arg := header.Argument
	const noArguments = "DIDL\x00\x00"
	if own := argument(); len(own) > 0 && string(own) != noArguments {
		arg = own
	}
	return state.Load(data, func() *state.Baseline { return p.install(arg) })
}

// resumeClock lets the clocks go on from where the old version left them.
func resumeClock(saved state.Header) {
	if internals != nil && saved.Origin != 0 {
		*internals.monotonicOrigin() = saved.Origin
		StateConfig.KeepsMonotonic = true
	}

	// A wait has set the old version's clock ahead of the rounds. Waiting takes no time.
	if ahead := time.Duration(saved.Clock - time.Now().UnixNano()); ahead > 0 {
		watchdog.Stop()
		time.Sleep(ahead)
		watchdog.Reset(maxWait)
	}
}
