package rounds

import (
	"cmp"
	"context"
	"errors"
	"iter"

	program "github.com/lockstep-raft/lockstep/chaos/bench/packagebench/store"
	lockstep "github.com/lockstep-raft/lockstep/client"
	"github.com/lockstep-raft/lockstep/client/exactjson"
)

// generatedStore calls package store as its generated client does.
type generatedStore struct{ client *lockstep.Client }

// addGeneratedClient adds a way to call s through one client that has the URLs of all replicas.
func (b *bench) addGeneratedClient(s *system) error {
	config := lockstep.Config{}
	for _, address := range s.addresses {
		config.URLs = append(config.URLs, "http://"+address)
	}
	client, err := lockstep.New(config,
		lockstep.Program{Name: "store", Marshal: exactjson.Marshal, Unmarshal: exactjson.Unmarshal})
	if err != nil {
		return err
	}

	b.closers = append(b.closers, func() error { client.Close(); return nil })
	b.ways = append(b.ways, &way{name: lockstepGenerated, system: s, store: generatedStore{client}})
	return nil
}

func (s generatedStore) put(ctx context.Context, key string, value []byte) error {
	var receipt program.Receipt
	err := s.client.Update(ctx, "Put", []any{&program.Entry{Key: key, Value: string(value)}}, &receipt)
	return cmp.Or(err, checkReceipt(key, receipt))
}

func (s generatedStore) get(ctx context.Context, key string) ([]byte, error) {
	var entry program.Entry
	err := s.client.Query(ctx, "Get", []any{&key}, &entry)
	return []byte(entry.Value), err
}

func (s generatedStore) watch(ctx context.Context, key string, got func([]byte)) error {
	var answers iter.Seq2[program.Entry, error]
	s.client.Watch(ctx, "Get", []any{&key}, 1, &answers)
	for entry, err := range answers {
		if ctx.Err() != nil {
			break
		}
		if _, isMissing := errors.AsType[*lockstep.MethodError](err); err != nil && !isMissing {
			return err
		}
		got([]byte(entry.Value))
	}
	return nil
}
