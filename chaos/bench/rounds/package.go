package rounds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/bench/packagebench"
	program "github.com/lockstep-raft/lockstep/chaos/bench/packagebench/store"
)

const (
	maxPackageMB = 1000
	// fillKeys is the number of keys that one call of Fill adds.
	fillKeys = 10_000
)

// measurePackage builds the Go package, and measures it at each size, on new clusters.
func (b *bench) measurePackage(ctx context.Context) error {
	b.Progress("building the Go package")
	module, err := packagebench.Build(ctx, filepath.Join(b.dir, "store"))
	if err != nil {
		return err
	}

	for _, mb := range b.PackageMB {
		sized := &bench{Config: b.Config, dir: filepath.Join(b.dir, "clusters"), stateMB: mb, result: b.result}
		sized.Keys = mb * 1e6 / valueBytes
		sized.Node = slices.Concat(b.Node, []string{"--module-cache", filepath.Join(sized.dir, "modules")})
		sized.Progress = func(what string) { b.Progress(fmt.Sprintf("%d MB: %s", mb, what)) }

		err := sized.measureSize(ctx, module)
		b.result = sized.result
		if err := errors.Join(err, sized.close(), os.RemoveAll(sized.dir)); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) measureSize(ctx context.Context, module []byte) error {
	b.Progress("starting and filling the clusters")
	if err := b.startPackage(ctx, lockstepPackage, b.Node, module); err != nil {
		return fmt.Errorf("start %s: %w", lockstepPackage, err)
	}
	if err := b.addGeneratedClient(b.ways[0].system); err != nil {
		return err
	}
	if err := b.startPackage(ctx, nativeFSM, b.Bare, nil); err != nil {
		return fmt.Errorf("start %s: %w", nativeFSM, err)
	}
	if err := b.startEtcd(ctx); err != nil {
		return err
	}

	if err := b.compareAll(ctx, writes, reads, mixed); err != nil {
		return err
	}
	if err := b.measureRest(ctx); err != nil {
		return err
	}
	if b.stateMB <= maxUpgradeMB {
		if err := b.measureUpgrade(ctx, b.ways[0], module); err != nil {
			return err
		}
	}
	return b.sweep(ctx, reads)
}

// startPackage starts and fills a cluster of package store. module is nil if the command has the package linked in.
func (b *bench) startPackage(ctx context.Context, name string, command []string, module []byte) error {
	s, leader, err := b.startCluster(ctx, name, command)
	if err != nil {
		return err
	}
	if module != nil {
		client, err := b.connect(leader, true)
		if err != nil {
			return err
		}
		if _, err := reply(client.Install(ctx, "store", module, nil)); err != nil {
			return err
		}
	}

	client := jsonStore{&http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: maxClients}}, leader}
	b.ways = append(b.ways, &way{name, s, client})
	return client.fill(ctx, b.Keys)
}

// jsonStore calls package store through /v2/json.
type jsonStore struct {
	client  *http.Client
	address string
}

func (s jsonStore) call(ctx context.Context, method string, arg, result any) error {
	url := "http://" + s.address + "/v2/json/store/" + method
	return postJSON(ctx, s.client, url, exchange{in: []any{arg}, out: &struct{ Result any }{result}})
}

func (s jsonStore) fill(ctx context.Context, keys int) error {
	for have := 0; have < keys; {
		want := min(have+fillKeys, keys)
		if err := s.call(ctx, "update/Fill", want, &have); err != nil {
			return err
		}
		if have != want {
			return fmt.Errorf("the store has %d keys after a fill to %d", have, want)
		}
	}
	return nil
}

func (s jsonStore) put(ctx context.Context, key string, value []byte) error {
	var receipt program.Receipt
	err := s.call(ctx, "update/Put", program.Entry{Key: key, Value: string(value)}, &receipt)
	return cmp.Or(err, checkReceipt(key, receipt))
}

// checkReceipt returns an error unless a write has replaced a value: the map is filled before.
func checkReceipt(key string, receipt program.Receipt) error {
	if !receipt.Replaced {
		return fmt.Errorf("%s was missing", key)
	}
	return nil
}

func (s jsonStore) get(ctx context.Context, key string) ([]byte, error) {
	var entry program.Entry
	err := s.call(ctx, "query/Get", key, &entry)
	return []byte(entry.Value), err
}
