package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Who selects replicas by role. It is resolved when a fault begins.
type Who string

// The roles that a target can name.
const (
	// All is every replica.
	All Who = "all"
	// Leader is the leader, or replica 1 while there is none.
	Leader Who = "leader"
	// Follower is the replica after the leader by number.
	Follower Who = "follower"
	// Followers is every replica but the leader.
	Followers Who = "followers"
	// Minority is the largest group that includes the leader and leaves the other replicas a quorum. It is at least the
	// leader.
	Minority Who = "minority"
	// Others is every replica that is not in the fault's Nodes. It is valid only in Fault.To.
	Others Who = "others"
	// Subject is the replica on which the moment in when= occurred.
	Subject Who = "subject"
)

var whos = []Who{All, Leader, Follower, Followers, Minority, Others, Subject}

// Target is a set of replicas: a list of numbers, or a role. The zero value is empty.
type Target struct {
	Who Who
	// Nodes are numbers from 1, ascending; nil if Who is set.
	Nodes []int
}

// Listed returns the target that consists of the given replicas.
func Listed(nodes ...int) Target {
	slices.Sort(nodes)
	return Target{Nodes: slices.Compact(nodes)}
}

// Named returns the target for a role.
func Named(w Who) Target { return Target{Who: w} }

// IsZero reports whether the target is empty.
func (t Target) IsZero() bool { return t.Who == "" && len(t.Nodes) == 0 }

// String returns the target in plan syntax.
func (t Target) String() string {
	if t.Who != "" {
		return string(t.Who)
	}
	var words []string
	for _, n := range t.Nodes {
		words = append(words, strconv.Itoa(n))
	}
	return strings.Join(words, ",")
}

// parseTarget reads what String writes. It also takes the names that commands print, such as n2, and any order.
func parseTarget(text string) (Target, error) {
	if w := Who(text); slices.Contains(whos, w) {
		return Named(w), nil
	}
	var nodes []int
	for word := range strings.SplitSeq(text, ",") {
		digits := strings.TrimPrefix(word, "n")
		n, err := strconv.Atoi(digits)
		if err != nil || n < 1 || n > MaxReplicas || strconv.Itoa(n) != digits {
			return Target{},
				fmt.Errorf("%q is not a replica: write 1 to %d or n1 to n%[2]d, separated by commas, or one of %s",
					clip(word), MaxReplicas, join(whos))
		}
		if slices.Contains(nodes, n) {
			return Target{}, fmt.Errorf("replica %d appears twice", n)
		}
		nodes = append(nodes, n)
	}
	return Listed(nodes...), nil
}

// Roles is the cluster state against which a target is resolved.
type Roles struct {
	// Replicas is the cluster size. Leader is the leader's number, or 0.
	Replicas, Leader int
	// Besides lists the replicas that the target Others excludes, normally the fault's Nodes.
	Besides []int
	// Subject is the replica on which the fault's Moment occurred; 0 means the leader.
	Subject int
}

// Resolve returns the numbers of the replicas, ascending. Numbers beyond the cluster are left out.
func (t Target) Resolve(r Roles) []int {
	leader := max(r.Leader, 1)
	var nodes []int
	for n := 1; n <= r.Replicas; n++ {
		// place is the replica's distance from the leader, counting by replica number.
		place := (n - leader + r.Replicas) % r.Replicas
		in := false
		switch t.Who {
		case "":
			in = slices.Contains(t.Nodes, n)
		case All:
			in = true
		case Leader:
			in = place == 0
		case Follower:
			in = place == 1 || r.Replicas == 1
		case Followers:
			in = place != 0
		case Minority:
			in = place < max(r.Replicas-Quorum(r.Replicas), 1)
		case Others:
			in = !slices.Contains(r.Besides, n)
		case Subject:
			in = n == cmp.Or(r.Subject, leader)
		}
		if in {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// Size returns the number of replicas that the target denotes in a cluster of the given size.
func (t Target) Size(replicas int) int {
	return len(t.Resolve(Roles{Replicas: replicas, Leader: 1}))
}

// Quorum returns the size of the smallest majority.
func Quorum(replicas int) int { return replicas/2 + 1 }

// join joins words with commas.
func join[S ~string](words []S) string { return joinWith(words, ", ") }

// clip shortens text that is quoted in an error message.
func clip(text string) string {
	const limit = 40
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "..."
}
