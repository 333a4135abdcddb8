package hostlimit

import (
	"fmt"
	"strings"
)

// marker is the prefix of the advice. An error text that contains it is not explained again, even if it comes from
// another process.
const marker = "host limit: "

// limits maps lower-case error texts to host limits. The first match wins.
var limits = []struct {
	symptoms []string
	advice   string
}{
	{[]string{"too many open files in system"}, "open files of all processes; raise sysctl fs.file-max"},
	{[]string{"too many open files"}, "open files; raise ulimit -n, or LimitNOFILE under systemd"},
	{[]string{"file too large"}, "file size; raise ulimit -f, or LimitFSIZE under systemd"},
	{[]string{"disk quota exceeded"}, "disk quota; free space or raise the quota (quota -s)"},
	{[]string{"no space left on device"}, "disk space or inodes; free some (df -h, df -i)"},
	{[]string{"pthread_create failed"}, threads},
	{[]string{"failed to create new os thread"}, threads},
	{[]string{"fork/exec", "resource temporarily unavailable"}, threads},
	{[]string{"cannot allocate memory"}, memory},
	{[]string{"fatal error", "out of memory"}, memory},
	{[]string{"this machine is short of memory"}, memory},
}

const (
	threads = "threads and processes; raise ulimit -u, or TasksMax under systemd (pids.max)"
	// The kernel returns ENOMEM when any of these limits is reached, so the advice names them all.
	memory = "address space (ulimit -v and -d), mappings (sysctl vm.max_map_count) or memory (vm.overcommit_memory)"
)

// Advice returns the advice to append to an error's text, or "" if the text indicates no host limit or already has
// advice.
func Advice(text string) string {
	text = strings.ToLower(text)
	if strings.Contains(text, marker) {
		return ""
	}
	for _, l := range limits {
		if !containsAll(text, l.symptoms) {
			continue
		}
		if l.advice == memory {
			return "; " + marker + memoryAdvice()
		}
		return "; " + marker + l.advice
	}
	return ""
}

// Explain wraps err with its Advice. It returns err itself if there is none.
func Explain(err error) error {
	if err == nil {
		return nil
	}
	if advice := Advice(err.Error()); advice != "" {
		return fmt.Errorf("%w%s", err, advice)
	}
	return err
}

func containsAll(text string, parts []string) bool {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return false
		}
	}
	return true
}
