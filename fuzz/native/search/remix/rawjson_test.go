package remix

import (
	"encoding/json"
	"reflect"
	"testing"
)

func TestInvalidJSONIsRecognized(t *testing.T) {
	type event struct {
		Body json.RawMessage
		Size json.Number
		Next *event
	}
	for _, c := range []struct {
		value     any
		isInvalid bool
	}{
		{event{}, false},
		{event{Body: []byte("[1]"), Size: "7"}, false},
		{json.RawMessage{}, true},
		{[]event{{Body: []byte("[1")}}, true},
		{event{Next: &event{Size: "07"}}, true},
	} {
		v := reflect.ValueOf(c.value)
		if got := holdsRawJSON(v.Type(), map[reflect.Type]bool{}) && isInvalidJSON(v); got != c.isInvalid {
			t.Errorf("%+v: got %t", c.value, got)
		}
	}
}
