package image

import "slices"

// normalizer removes layout from the image of a walk: the internal arrangement of containers, such as the shape of a
// tree, which differs between correct machines. It runs after the walk, since an element may be reached before its
// container. Its result is a graph that may have cycles, which an unfolder then removes.
type normalizer struct {
	*walker
	// rewritten has the result for each unnormalized image.
	rewritten map[*Image]*Image
	// elements has, for each node of a binary tree, the result for that node without its links.
	elements map[*Image]*Image
	// cyclic has the results that lead to a cycle.
	cyclic []*Image

	// heapIndices has the position of each element of a heap, if the element has an index field.
	heapIndices map[*Image]int
	// sentinels has the nodes of binary trees that stand for nil.
	sentinels map[*Image]bool
	// cyclicTypes has the types that look like the nodes of a binary tree, but whose links form a cycle.
	cyclicTypes map[*typeInfo]bool
	// field is the innermost field around the current value.
	field structField
	// guesses has the layouts that were removed, for Survey.Layouts.
	guesses map[layoutGuess]bool
	// steps is the number of nodes that may still be visited. The walk's own bound does not suffice: versions of a tree
	// may share most of their nodes, and each node of a graph that looks like a skip list may lead through all others.
	steps int
}

// structField names a field: owner is the struct's type, and name begins with a dot.
type structField struct{ owner, name string }

// layoutGuess says that a field holds a layout, such as "the order of a heap".
type layoutGuess struct {
	layout string
	structField
}

// normalize returns the final image of a walk. It reports false if the walk must be repeated.
func (w *walker) normalize(root *Image) (_ *Image, ok bool) {
	if !root.is(unnormalized) {
		return root, true
	}
	n := normalizer{walker: w, rewritten: map[*Image]*Image{}, elements: map[*Image]*Image{},
		heapIndices: map[*Image]int{}, sentinels: map[*Image]bool{}, cyclicTypes: map[*typeInfo]bool{},
		guesses: map[layoutGuess]bool{}, steps: MaxParts}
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

// prepare finds the sentinels and cycles of trees, and the elements of heaps. It reports false if the walk has passed
// an element of a heap without knowing that its index field may be layout. The type then has shape.inHeap set, so a
// repeated walk knows.
func (n *normalizer) prepare() (ok bool) {
	heaps := n.heaps
	for _, m := range n.layoutStructs {
		if m.info.isNode {
			n.findSentinel(m)
		}
		if i := m.info.find(heapRole); i >= 0 {
			heaps = append(heaps, heapList(m.Parts[i].Image).Parts)
		}
	}

	// The search for cycles needs all sentinels, which would look like cycles.
	isOnPath := map[*Image]bool{}
	for _, m := range n.layoutStructs {
		if m.info.isNode {
			n.findCycle(m, isOnPath)
		}
	}

	ok = true
	for _, heap := range heaps {
		for i, p := range heap {
			if element := target(p.Image); element.info.find(indexRole) >= 0 {
				element.info.inHeap.Store(true)
				n.heapIndices[element] = i
				ok = ok && element.is(unnormalized) // rewrite visits only such images
			}
		}
	}
	return ok
}

// resolve returns the target of a back edge, and any other image as it is.
func resolve(m *Image) *Image {
	for m.is(backEdge) && m.link != nil {
		m = m.link
	}
	return m
}

// target is like resolve, but also returns the value inside an interface.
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
	case !m.is(unnormalized):
		return m
	case m.is(backEdge): // a pointer to itself, or into a container that could not be read
		return NewLeaf(Leaf, m.Text, false)
	case m.is(boxed):
		return n.build(n.rewritten, m, func() *Image { return box(n.rewrite(m.link), m.typ) })
	case m.info != nil && m.info.isNode && !n.cyclicTypes[m.info]:
		return n.tree(m)
	}
	return n.build(n.rewritten, m, func() *Image {
		if m.info == nil {
			return n.collection(m, m.Parts)
		}
		if out := n.bTree(m); out != nil {
			return out
		}
		return n.record(m)
	})
}

// build returns the result of create for m, and caches it in known. The parts of that result may lead back to m, so a
// placeholder is cached first, and filled in afterwards.
func (n *normalizer) build(known map[*Image]*Image, m *Image, create func() *Image) *Image {
	out := known[m]
	if out == nil {
		out = &Image{traits: unnormalized}
		known[m] = out
		if *out = *create(); out.is(unnormalized) {
			n.cyclic = append(n.cyclic, out)
		}
	}
	return out
}

// box is like withType, but in may be a placeholder of build that is not yet filled in.
func box(in *Image, typ string) *Image {
	if !in.is(unnormalized) {
		return withType(in, typ)
	}
	return &Image{traits: unnormalized | boxed, typ: typ, Parts: []Part{{Image: in}}}
}

// rejoin returns an image like m with other parts.
func rejoin(m *Image, parts []Part) *Image {
	if m.is(unordered) {
		slices.SortFunc(parts, compareElements)
	}
	out := join(m.Form, parts)
	out.owner = m.owner
	out.traits |= m.traits &^ unnormalized
	return out
}

// join is like rejoin, and also adds the result to n.cyclic if it leads to a cycle.
func (n *normalizer) join(like *Image, parts []Part) *Image {
	out := rejoin(like, parts)
	if out.is(unnormalized) {
		n.cyclic = append(n.cyclic, out)
	}
	return out
}

// collection returns an image like m of the given parts without their layout.
func (n *normalizer) collection(m *Image, parts []Part) *Image {
	if m.is(fromHeap) && len(parts) > 1 {
		n.noteLayout("the order of a heap")
	}
	out := make([]Part, len(parts))
	for i, p := range parts {
		out[i] = Part{p.Name, n.rewrite(p.Image)}
	}
	return n.join(m, out)
}

// noteLayout records that a layout was removed from the current field.
func (n *normalizer) noteLayout(layout string) { n.guesses[layoutGuess{layout, n.field}] = true }

// enterField makes the i-th field of the struct m the current field. A library's field does not replace outer, the
// enclosing field, unless there is none.
func (n *normalizer) enterField(m *Image, i int, outer structField) {
	n.field = outer
	if m.is(ownType) || outer.owner == "" {
		n.field = structField{m.owner, m.Parts[i].Name}
	}
}

// record returns the struct m without layout, by the role of each field. For the node of a binary tree, that is its
// element, without the links.
func (n *normalizer) record(m *Image) *Image {
	outer := n.field
	parts := make([]Part, 0, len(m.Parts))
	for i, p := range m.Parts {
		n.enterField(m, i, outer)

		switch m.info.fields[i].role {
		case leftRole, rightRole, sidesRole, parentRole:
			if !n.cyclicTypes[m.info] {
				continue
			}
			p.Image = n.rewrite(p.Image)
		case layoutRole:
			n.noteLayout("the bookkeeping of a container")
			continue
		case balanceRole:
			p.Image = derived(p.Image, balanceField{n, i}.formulas(m))
		case colorRole:
			p.Image = derived(p.Image,
				formulasOf(balanceField{n, i}.isColored(m, 0), balanceField{n, i}.isColored(m, 1)))
		case towerRole:
			p.Image = n.rewrite(n.lowestLink(m, resolve(p.Image)))
		case levelRole:
			p.Image = derived(p.Image, levelFormulas(m, i))
		case heapRole:
			p.Image = n.heap(p.Image)
		case indexRole:
			place, inHeap := n.heapIndices[m]
			index := integer(p.Image)
			p.Image = derived(p.Image, formulasOf(inHeap && index == place, inHeap && index == place+1))
		case bucketsRole:
			n.noteLayout("the buckets of a hash table")
			p.Image = n.join(unorderedTemplate, n.appendHashEntries(nil, p.Image, map[*Image]bool{}))
		default:
			p.Image = n.rewrite(p.Image)
		}
		parts = append(parts, p)
	}
	n.field = outer
	return rejoin(m, parts)
}

// These templates give their form and traits to the results of collection and join.
var (
	unorderedTemplate = emptyList.with(unordered)
	heapTemplate      = emptyList.with(unordered | fromHeap)
)

// heap returns the elements of a struct that is a heap, as an unordered list. field is the struct's field that holds
// them.
func (n *normalizer) heap(field *Image) *Image {
	if list := heapList(field); list.Form == List {
		return n.collection(heapTemplate, list.Parts)
	}
	return n.rewrite(field) // bytes, or a hash of many numbers
}

// heapList returns the list of elements in the field of a struct that is a heap. The field may be a slice, or a
// library's list around a slice.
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
