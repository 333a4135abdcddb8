package callresult

import "testing"

func TestIsField(t *testing.T) {
	for _, c := range []struct {
		name, value string
		want        bool
	}{
		{"Err", `"no such key"`, true}, {"error_code", "3", true}, {"OK", "false", true},
		{"Err", "nil", false}, {"error", "null", false}, {"error_code", "0", false}, {"ok", "true", false},
		{"Found", "false", false},
	} {
		if got := IsErrorField(c.name, c.value); got != c.want {
			t.Errorf("IsField(%q, %s) = %v, want %v", c.name, c.value, got, c.want)
		}
	}
}
