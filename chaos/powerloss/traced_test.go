//go:build linux && amd64

package powerloss

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/exact"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
)

const tracedVariable = "POWERLOSS_TEST_TRACED"

// traced reports whether the test runs under a Model. If not, it runs the test again under model, and returns false.
func traced(t *testing.T, model *Model) bool {
	t.Helper()
	if os.Getenv(tracedVariable) != "" {
		t.Chdir(t.TempDir())
		return true
	}
	defer model.Close()
	cmd := exec.Command(os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$", fmt.Sprint("-test.short=", testing.Short()))
	var out bytes.Buffer
	cmd.Env = append(os.Environ(), tracedVariable+"=1", "TMPDIR="+t.TempDir())
	cmd.Stdout, cmd.Stderr = &out, &out
	run, err := exact.Start(cmd, exact.Options{Observer: model})
	facility.Require(t, err, facility.Ptrace)
	if err := run.Wait(); err != nil || !strings.Contains(out.String(), "--- PASS: "+t.Name()+" ") {
		t.Fatalf("%v\n%s", err, &out)
	}
	t.Log(&out)
	return false
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func value[T any](v T, err error) T {
	must(err)
	return v
}

// sectors returns one sector for each letter.
func sectors(letters string) (data []byte) {
	for _, letter := range []byte(letters) {
		data = append(data, bytes.Repeat([]byte{letter}, sectorBytes)...)
	}
	return data
}

// with calls use with a descriptor of a file.
func with(path string, flags int, use func(fd int) error) {
	f := value(os.OpenFile(path, flags, 0o644))
	must(use(int(f.Fd())))
	must(f.Close())
}

func put(path, letters string) { must(os.WriteFile(path, sectors(letters), 0o644)) }

func syncPath(path string) {
	f := value(os.Open(path))
	must(f.Sync())
	must(f.Close())
}

// prepare makes the directory d with the files of a picture, and watches it.
func prepare(picture string) {
	must(os.RemoveAll("d"))
	must(os.Mkdir("d", 0o755))
	for entry := range strings.FieldsSeq(picture) {
		if name, letters, isFile := strings.Cut(entry, "="); isFile {
			put("d/"+name, letters)
		} else {
			must(os.Mkdir("d/"+name, 0o755))
		}
	}
	must(Watch("d"))
}

// picture describes the directory d, as in "f=AB0 link>f sub/ sub/g=". A sector is its first letter, or 0 for zeros,
// and * marks an executable file.
func picture() string {
	var words []string
	err := filepath.WalkDir("d", func(path string, e fs.DirEntry, err error) error {
		name := strings.TrimPrefix(path, "d/")
		switch {
		case err != nil || path == "d":
		case e.IsDir():
			words = append(words, name+"/")
		case e.Type() == fs.ModeSymlink:
			words = append(words, name+">"+value(os.Readlink(path)))
		default:
			if value(e.Info()).Mode()&0o100 != 0 {
				name += "*"
			}
			letters := ""
			for data := value(os.ReadFile(path)); len(data) > 0; data = data[min(len(data), sectorBytes):] {
				letters += string(cmp.Or(data[0], '0'))
			}
			words = append(words, name+"="+letters)
		}
		return err
	})
	if os.IsNotExist(err) {
		return "gone"
	}
	must(err)
	return strings.Join(words, " ")
}
