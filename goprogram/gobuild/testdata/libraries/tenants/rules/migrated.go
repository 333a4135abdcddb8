//go:build migrated

package rules

import "example.com/libraries/tenants/policy"

type Newest = policy.Newest
