// Package messages has protobuf messages as its state, arguments and replies. A structpb.Value has a recursive oneof.
package messages

import (
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

type Store struct {
	now    func() time.Time
	values map[string]*structpb.Value
	last   *timestamppb.Timestamp
}

type Option func(*Store)

func New(first string, options ...Option) *Store {
	s := &Store{now: time.Now, values: map[string]*structpb.Value{first: structpb.NewBoolValue(true)}}
	for _, apply := range options {
		apply(s)
	}
	return s
}

// Put returns the size of the value's encoding.
func (s *Store) Put(key string, v *structpb.Value, at *timestamppb.Timestamp) int {
	s.values[key] = proto.Clone(v).(*structpb.Value)
	s.last = at
	return proto.Size(s.values[key])
}

func (s *Store) Get(key string) *structpb.Value { return s.values[key] }

func (s *Store) Last(*emptypb.Empty) time.Time { return s.last.AsTime() }

func (s *Store) Subscribe(func(key string)) {}
