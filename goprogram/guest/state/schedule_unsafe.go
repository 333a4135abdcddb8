package state

import "unsafe"

// schedule orders the work that follows the loading of a state with nested migrations. Each block, map and old struct
// is a task. Its steps are the migrations of the values in it, and the stores of those that were loaded into a buffer.
//
// A task runs after the tasks that it refers to, unless those refer back to it. So a migration finds its value's parts
// migrated, and may copy them. The elements of one block run by index, whatever they refer to.
type schedule struct {
	tasks []task // the blocks, the maps, and then the old structs
	steps []step
	edges []int32 // indexes of tasks
	// pending has the tasks that were loaded since the last run, in that order.
	pending []int32

	// loading is the task that is being loaded, and element the index of the element in it if it is a block.
	loading, element int32
	// coverage has an entry for each element of the blocks that may have steps, and one more for each block. It is the
	// number of references that begin at the element, less the number of those that have ended before it.
	coverage []int32
}

type task struct {
	// A task is loaded in one piece, so its steps and edges are ranges of the schedule's.
	firstStep, endStep, nextEdge, endEdge int32
	// coverage is 1 + the index of a block's first entry in schedule.coverage, or 0.
	coverage  int32
	isStarted bool
}

type step struct {
	element int32
	run     func()
}

func newSchedule(l *loader) schedule {
	return schedule{tasks: make([]task, len(l.blocks)+len(l.maps))}
}

func (s *schedule) newTask() int {
	s.tasks = append(s.tasks, task{})
	return len(s.tasks) - 1
}

// addTask adds a task that the current one refers to.
func (s *schedule) addTask() int {
	index := s.newTask()
	s.addEdge(index)
	return index
}

// begin notes that a task is loaded next.
func (s *schedule) begin(index int) {
	t := &s.tasks[index]
	t.firstStep, t.endStep = int32(len(s.steps)), int32(len(s.steps))
	t.nextEdge, t.endEdge = int32(len(s.edges)), int32(len(s.edges))

	s.loading = int32(index)
	s.element = 0
	s.pending = append(s.pending, s.loading)
}

func (s *schedule) addEdge(to int) {
	s.edges = append(s.edges, int32(to))
	s.tasks[s.loading].endEdge++
}

func (s *schedule) addStep(run func()) {
	s.steps = append(s.steps, step{element: s.element, run: run})
	s.tasks[s.loading].endStep++
}

// mayHaveSteps reports whether a block's elements may be or contain structs.
func (b *savedBlock) mayHaveSteps() bool {
	return b.unit.class == asStruct || b.unit.class == asInterface || b.unit.class == asOpaque
}

// noteReference notes a pointer or slice to size bytes at an offset in a saved block. That omits spare capacity.
func (l *loader) noteReference(index int, offset, size uintptr) {
	s := l.nested
	s.addEdge(index)
	b, t := &l.blocks[index], &s.tasks[index]
	if size == 0 || !b.mayHaveSteps() {
		return
	}

	if t.coverage == 0 {
		t.coverage = int32(len(s.coverage)) + 1
		s.coverage = append(s.coverage, make([]int32, b.count+1)...)
	}
	first := offset / b.unit.size
	end := (offset + size + b.unit.size - 1) / b.unit.size
	coverage := s.coverage[t.coverage-1:][:b.count+1]
	check(end <= uintptr(b.count))
	coverage[first]++
	coverage[end]--
}

// stepCount returns the number of steps so far. If it has grown while a value was loaded into a buffer, the value is
// incomplete, and only a further step can store it.
func (l *loader) stepCount() int {
	if l.nested == nil {
		return 0
	}
	return len(l.nested.steps)
}

// migrateNested runs the pending tasks, depth first.
func (l *loader) migrateNested() {
	s := l.nested
	if s == nil {
		return
	}

	var stack []int32
	push := func(index int32) {
		if t := &s.tasks[index]; !t.isStarted {
			t.isStarted = true
			stack = append(stack, index)
		}
	}
	for _, first := range s.pending {
		for push(first); len(stack) > 0; {
			index := stack[len(stack)-1]
			if t := &s.tasks[index]; t.nextEdge < t.endEdge {
				t.nextEdge++
				push(s.edges[t.nextEdge-1])
				continue
			}
			stack = stack[:len(stack)-1]
			l.runTask(int(index))
		}
	}
	s.pending = nil
}

func (l *loader) runTask(index int) {
	s := l.nested
	t := &s.tasks[index]
	steps := s.steps[t.firstStep:t.endStep]
	if index >= len(l.blocks) {
		for _, step := range steps {
			step.run()
		}
		return
	}

	b := &l.blocks[index]
	hasZeros := b.stored < b.count && b.convert.holdsNested() // trailing zeros are not saved
	isReferenced := t.coverage > 0 || b.origin == theRoot
	if !isReferenced || b.origin == borrowed || (len(steps) == 0 && !hasZeros) {
		return
	}

	// Spare capacity is left out. It may have stale copies of elements, which share their maps with the originals.
	references := int32(0)
	for i := range int32(b.count) {
		if t.coverage > 0 {
			references += s.coverage[t.coverage-1+i]
		}
		isVisible := references > 0 || b.origin == theRoot

		for ; len(steps) > 0 && steps[0].element == i; steps = steps[1:] {
			if isVisible {
				steps[0].run()
			}
		}
		if isVisible && hasZeros && int(i) >= b.stored {
			l.migrateZero(b.convert, unsafe.Add(b.memory, uintptr(i)*b.convert.to.size))
		}
	}
}
