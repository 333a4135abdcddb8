//go:build reversed

package tenants

func init() { direction = -1 }
