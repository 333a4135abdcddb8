package ordered

import "slices"

// Add appends the items that set lacks.
func Add[T comparable](set []T, items ...T) []T {
	for _, item := range items {
		if !slices.Contains(set, item) {
			set = append(set, item)
		}
	}
	return set
}

// Find returns the first wanted item, or the zero value.
func Find[T any](set []T, wanted func(T) bool) (found T) {
	if i := slices.IndexFunc(set, wanted); i >= 0 {
		return set[i]
	}
	return found
}

// Closure returns the transitive closure of roots under next, in breadth-first order.
func Closure[T comparable](next func(T) []T, roots ...T) (set []T) {
	seen := map[T]bool{}
	for queue := slices.Clone(roots); len(queue) > 0; queue = queue[1:] {
		if item := queue[0]; !seen[item] {
			seen[item] = true
			set = append(set, item)
			queue = append(queue, next(item)...)
		}
	}
	return set
}
