//go:build !migrated

package tenants

type Tenant struct {
	parts
	webhook string
	owner   latest[string]
}

type Job struct{ ID, Timeout int }

type latest[T any] struct{ value T }

func newTenant(p parts) Tenant { return Tenant{p, "hook", latest[string]{"ann"}} }

func newJob(id int) Job { return Job{id, id} }

func (t Tenant) describe() string { return t.webhook + " " + t.owner.value }
