package image

import "slices"

// normalizer removes the layout of containers from the image of a walk. It needs the whole image, since an element may
// be reached before its container. Its result is a graph, in which pointers that close cycles lead to their targets.
type normalizer struct {
	*walker
	// rewritten has the result for each pending image, and elements that for a tree's node without its links.
	rewritten, elements map[*Image]*Image
	// cyclic has the results that lead to a cycle.
	cyclic []*Image

	// places has the position of each element of a heap.
	places    map[*Image]int
	sentinels map[*Image]bool
	// graphs has the types that look like the nodes of a binary tree, but whose links form a cycle.
	graphs map[*layout]bool
	// field is the innermost field around the current value, and guesses has what was taken for layout.
	field   fieldOf
	guesses map[guess]bool
	// steps is the number of nodes that may still be visited. Versions of a tree may share most of them, and each node
	// of a graph that looks like a skip list may lead through all others.
	steps int
}

type fieldOf struct{ owner, name string }

type guess struct {
	layout string
	fieldOf
}

// normalize returns the final image of a walk. It reports false if the walk must be repeated.
func (w *walker) normalize(root *Image) (_ *Image, ok bool) {
	if !root.is(pending) {
		return root, true
	}
	n := normalizer{walker: w, rewritten: map[*Image]*Image{}, elements: map[*Image]*Image{}, places: map[*Image]int{},
		sentinels: map[*Image]bool{}, graphs: map[*layout]bool{}, guesses: map[guess]bool{}, steps: MaxParts}
	if !n.prepare() {
		return nil, false
	}

	graph := n.rewrite(root)
	for g := range n.guesses {
		if g.owner != "" {
			g.layout += " in " + g.owner + g.name
		}
		if w.survey != nil {
			w.survey.Layouts = append(w.survey.Layouts, g.layout)
		}
	}
	return newUnfolder(n.cyclic).unfold(graph), true
}

// step counts a visit to a node of a container.
func (n *normalizer) step() {
	if n.steps--; n.steps < 0 {
		panic(TooLarge{})
	}
}

// prepare finds the sentinels and cycles of trees, and the elements of heaps. It reports false if the walk did not know
// that the index in such an element may be layout.
func (n *normalizer) prepare() (ok bool) {
	heaps := n.heaps
	for _, m := range n.shaped {
		if m.how.isNode {
			n.findSentinel(m)
		}
		if i := m.how.find(heapRole); i >= 0 {
			heaps = append(heaps, heapList(m.Parts[i].Image).Parts)
		}
	}

	isOnPath := map[*Image]bool{}
	for _, m := range n.shaped {
		if m.how.isNode {
			n.findCycle(m, isOnPath)
		}
	}

	ok = true
	for _, heap := range heaps {
		for i, p := range heap {
			if element := target(p.Image); element.how.find(indexRole) >= 0 {
				element.how.inHeap.Store(true)
				n.places[element] = i
				ok = ok && element.is(pending) // if it is, rewrite visits it
			}
		}
	}
	return ok
}

// resolve returns the target of a back edge, and any other image as it is.
func resolve(m *Image) *Image {
	for m.is(back) && m.link != nil {
		m = m.link
	}
	return m
}

// target is like resolve, but also looks into an interface.
func target(m *Image) *Image {
	if m = resolve(m); m.is(boxed) {
		return resolve(m.link)
	}
	return m
}

// rewrite returns m without layout.
func (n *normalizer) rewrite(m *Image) *Image {
	m = resolve(m)
	switch {
	case !m.is(pending):
		return m
	case m.is(back): // a pointer to itself, or into a container that could not be read
		return NewLeaf(Leaf, m.Text, false)
	case m.is(boxed):
		return n.build(n.rewritten, m, func() *Image { return box(n.rewrite(m.link), m.typ) })
	case m.how != nil && m.how.isNode && !n.graphs[m.how]:
		return n.tree(m)
	}
	return n.build(n.rewritten, m, func() *Image {
		if m.how == nil {
			return n.collection(m, m.Parts)
		}
		if out := n.bTree(m); out != nil {
			return out
		}
		return n.record(m)
	})
}

// build returns the result of create for m, which known remembers. The parts of that result may lead back to it.
func (n *normalizer) build(known map[*Image]*Image, m *Image, create func() *Image) *Image {
	out := known[m]
	if out == nil {
		out = &Image{traits: pending}
		known[m] = out
		if *out = *create(); out.is(pending) {
			n.cyclic = append(n.cyclic, out)
		}
	}
	return out
}

// box is withType for a value that may be unfinished.
func box(in *Image, typ string) *Image {
	if !in.is(pending) {
		return withType(in, typ)
	}
	return &Image{traits: pending | boxed, typ: typ, Parts: []Part{{Image: in}}}
}

// rejoin returns an image like m with other parts.
func rejoin(m *Image, parts []Part) *Image {
	if m.is(unordered) {
		slices.SortFunc(parts, compareElements)
	}
	out := join(m.Form, parts)
	out.owner = m.owner
	out.traits |= m.traits &^ pending
	return out
}

// join is like rejoin, for a result that no image of the walk stands for.
func (n *normalizer) join(like *Image, parts []Part) *Image {
	out := rejoin(like, parts)
	if out.is(pending) {
		n.cyclic = append(n.cyclic, out)
	}
	return out
}

// collection returns an image like m of the given parts without their layout.
func (n *normalizer) collection(m *Image, parts []Part) *Image {
	if m.is(heaped) && len(parts) > 1 {
		n.note("the order of a heap")
	}
	out := make([]Part, len(parts))
	for i, p := range parts {
		out[i] = Part{p.Name, n.rewrite(p.Image)}
	}
	return n.join(m, out)
}

func (n *normalizer) note(layout string) { n.guesses[guess{layout, n.field}] = true }

// enter makes the i-th field of the struct m the current one, unless a library's field would hide the user's.
func (n *normalizer) enter(m *Image, i int, outer fieldOf) {
	n.field = outer
	if m.is(own) || outer.owner == "" {
		n.field = fieldOf{m.owner, m.Parts[i].Name}
	}
}

// record returns the struct m without layout. For the node of a binary tree, that is its element.
func (n *normalizer) record(m *Image) *Image {
	outer := n.field
	parts := make([]Part, 0, len(m.Parts))
	for i, p := range m.Parts {
		n.enter(m, i, outer)

		switch m.how.fields[i].role {
		case leftRole, rightRole, sidesRole, parentRole:
			if !n.graphs[m.how] {
				continue
			}
			p.Image = n.rewrite(p.Image)
		case layoutRole:
			n.note("the bookkeeping of a container")
			continue
		case balanceRole:
			p.Image = derived(p.Image, balancing{n, i}.formulas(m))
		case colorRole:
			p.Image = derived(p.Image, formulasOf(balancing{n, i}.isColored(m, 0), balancing{n, i}.isColored(m, 1)))
		case towerRole:
			p.Image = n.rewrite(n.lowestLink(m, resolve(p.Image)))
		case levelRole:
			p.Image = derived(p.Image, levelFormulas(m, i))
		case heapRole:
			p.Image = n.heap(p.Image)
		case indexRole:
			place, inHeap := n.places[m]
			index := integer(p.Image)
			p.Image = derived(p.Image, formulasOf(inHeap && index == place, inHeap && index == place+1))
		case bucketsRole:
			n.note("the buckets of a hash table")
			p.Image = n.join(bagImage, n.gather(nil, p.Image, map[*Image]bool{}))
		default:
			p.Image = n.rewrite(p.Image)
		}
		parts = append(parts, p)
	}
	n.field = outer
	return rejoin(m, parts)
}

// These stand for the results that collection and join build.
var (
	bagImage  = emptyList.with(unordered)
	heapImage = emptyList.with(unordered | heaped)
)

// heap returns the elements in the field of a struct that is a heap.
func (n *normalizer) heap(field *Image) *Image {
	if list := heapList(field); list.Form == List {
		return n.collection(heapImage, list.Parts)
	}
	return n.rewrite(field) // bytes, or a hash of many numbers
}

// heapList returns the list of elements in the field of a struct that is a heap.
func heapList(field *Image) *Image {
	field = resolve(field)
	if field.Form == Table { // a library's list, whose iteration method passes an index with each element
		elements := make([]Part, len(field.Parts))
		for i, p := range field.Parts {
			elements[i].Image = p.Image
		}
		return join(List, elements)
	}

	for _, p := range field.Parts {
		if field.Form == Record && p.Form == List {
			return p.Image
		}
	}
	return field
}
