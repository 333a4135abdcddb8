//go:build linux && (amd64 || arm64)

package launcher

import (
	"encoding/json"
	"reflect"
	"testing"
)

// The tests of package sandbox run the launcher.
func TestArgsKeepTheProfile(t *testing.T) {
	want := Profile{Dir: []byte("/caf\xe9"), Files: 2, Server: true, SkipSync: true}
	var got Profile
	if err := json.Unmarshal([]byte(want.Args("/program", nil)[1]), &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v and %v, want %+v", got, err, want)
	}
}
