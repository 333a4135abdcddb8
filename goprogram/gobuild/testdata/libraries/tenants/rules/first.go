//go:build !migrated

package rules

type Newest struct{ N int }
