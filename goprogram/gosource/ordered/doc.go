// Package ordered uses slices as sets that keep the order of insertion. The findings of the analyses become part of a
// module's bytes, so they must not depend on the order of a map.
package ordered
