package chaoscmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestProjectAddress(t *testing.T) {
	network := func(name, url string) string {
		return "- name: " + name + "\r\n  mode: connected\r\n  url: " + url + "\r\n"
	}
	a, b := network("a", "http://localhost:8000/"), network("b", "http://[::1]:8001")
	for _, c := range []struct{ networks, address, note string }{
		{a + "- other.yaml\n" + network("main", "https://example.com"), "127.0.0.1:8000", ""},
		{a + b, "", "choose one with --listen"},
		{a + b + network("local", "http://127.0.0.1:8002"), "127.0.0.1:8002", ""},
		{network("local", "http://example.com:8000") + "- name: m\n  mode: managed\n", "", "no connected network"},
		{"- [", "", "is ignored"},
	} {
		path, note := filepath.Join(t.TempDir(), projectFile), ""
		if err := os.WriteFile(path, []byte("\uFEFFnetworks:\n"+c.networks), 0o644); err != nil {
			t.Fatal(err)
		}
		address := projectAddress(path, func(text string) { note = text })
		if address != c.address || !strings.Contains(note, c.note) || (note == "") != (c.note == "") {
			t.Errorf("%s: address %q, note %q", c.networks, address, note)
		}
	}
}
