package image

import "sync"

// Of returns a comparable deep copy of everything that is reachable from value, a state machine or a response. The copy
// omits process-local values (see walker), and holds only the text of an error. modulePath is the state machine's
// module path.
func Of(value any, modulePath string) *Image { return moduleOf(modulePath).read(value, nil) }

// module is a state machine's module, with the layouts of the types that its walks have met.
type module struct {
	path    string
	layouts sync.Map // maps reflect.Type to *layout
}

// modules maps each path to its *module.
var modules sync.Map

func moduleOf(path string) *module {
	known, ok := modules.Load(path)
	if !ok {
		known, _ = modules.LoadOrStore(path, &module{path: path})
	}
	return known.(*module)
}

// read returns the image of value, and fills in the survey unless that is nil.
func (m *module) read(value any, survey *Survey) *Image {
	for {
		var w *walker
		var out *Image
		retryWalk(func(isLast bool) {
			w = &walker{module: m, locks: locks{ignore: isLast}, seen: map[place]*Image{}, survey: survey,
				surveyed: map[*layout]bool{}}
			defer w.locks.release()
			if survey != nil {
				*survey = Survey{}
			}
			out = w.walkAny(value)
		})

		// The first walk that meets a heap learns which type has an index in it.
		if w.normalize(out) {
			return out
		}
	}
}
