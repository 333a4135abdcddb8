// Package labels keeps the map of a request, and later writes to it. That panics if the client left the field out.
package labels

type CreateRequest struct {
	Name   string
	Labels map[string]string
}

type TagRequest struct {
	Name  string
	Notes []string
}

type Store struct{ labels map[string]map[string]string }

func New() *Store { return &Store{labels: map[string]map[string]string{}} }

func (s *Store) Create(r CreateRequest) { s.labels[r.Name] = r.Labels }

func (s *Store) Tag(r TagRequest) bool {
	labels, found := s.labels[r.Name]
	if found {
		labels["tagged"] = "yes"
	}
	return found
}
