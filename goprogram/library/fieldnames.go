package library

import "regexp"

// The usual names of the fields in containers. Twins under WebAssembly and native machines recognize layouts by them.
var (
	// TowerName names the links of a skip list's node.
	TowerName = regexp.MustCompile(`(?i)next|forward|fwd|level|tower|link|succ|skip|head|lane`)
	// ScratchName names the pointers that a skip list keeps for its next search.
	ScratchName = regexp.MustCompile(`(?i)update|prev|pred|back|cache|path|finger|level`)
	// GeneratorName names a container's own generator of levels or priorities.
	GeneratorName = regexp.MustCompile(`(?i)^(seed|rand|random|rnd|p?rng)_?(state|seed|source|src)?$`)

	// These name numbers in a container or its nodes.
	LevelName = regexp.MustCompile(`(?i)^(cur|curr|current|max|top|highest|num|n)?_?(level|height|lvl)s?$`)
	ShapeName = regexp.MustCompile(`(?i)^(heap)?(pri|prio|priority|weight|colou?r|(is)?(red|black)|` +
		`bal|balance|bf|b|h|rank|depth|size|sz)$`)
	ColorName = regexp.MustCompile(`(?i)^(colou?r|(is)?(red|black))$`)
	IndexName = regexp.MustCompile(`(?i)^(heap)?_?(i|idx|index|pos|position)$`)
	HashName  = regexp.MustCompile(`(?i)^(hash|seed)$`)

	// These name the links of a binary tree's node.
	LeftName   = regexp.MustCompile(`(?i)^(l|left|lchild|leftchild|leftnode)$`)
	RightName  = regexp.MustCompile(`(?i)^(r|right|rchild|rightchild|rightnode)$`)
	ParentName = regexp.MustCompile(`(?i)^(p|parent|up)$`)
)
