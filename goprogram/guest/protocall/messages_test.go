package protocall

import (
	"reflect"
	"strings"
	"testing"

	"google.golang.org/protobuf/types/known/apipb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/lockstep-raft/lockstep/goprogram/guest/jsoncall"
)

func echo(c *jsoncall.Codec, t reflect.Type, text string) string {
	values, err := c.Arguments([]byte("["+text+"]"), []reflect.Type{t})
	if err != nil {
		return err.Error()
	}
	result, err := c.Results(values)
	if err != nil {
		return err.Error()
	}
	return string(result)
}

func TestMessagesUseProtojson(t *testing.T) {
	type plain struct{ Wait *durationpb.Duration }
	for _, c := range []struct {
		typ      any
		in, want string
	}{
		{typ: &apipb.Method{}, in: `{"name": "a", "request_type_url": "b"}`, want: `{"name":"a","requestTypeUrl":"b"}`},
		{typ: &apipb.Method{}, in: `null`, want: `null`},
		{typ: &apipb.Method{}, in: `{"misspelt": 1}`, want: `unknown field "misspelt"`},
		{typ: &durationpb.Duration{}, in: `"1.5s"`, want: `"1.500s"`},
		{typ: []*durationpb.Duration{}, in: `["1s", null]`, want: `["1s",null]`},
		{typ: []*durationpb.Duration{}, in: `null`, want: `null`},
		{typ: map[int][]*structpb.Value{}, in: `{"2": [{"a": true}], "1": []}`, want: `{"1":[],"2":[{"a":true}]}`},
		{typ: plain{}, in: `{"Wait": {"seconds": 1}}`, want: `{"Wait":{"seconds":1}}`},
	} {
		got := echo(&jsoncall.Codec{Messages: Messages{}}, reflect.TypeOf(c.typ), c.in)
		if !strings.HasSuffix(got, c.want) {
			t.Errorf("%s as %T: got %s, want %s", c.in, c.typ, got, c.want)
		}
	}
}

func TestMessagesAreRefusedWithoutProtojson(t *testing.T) {
	c := &jsoncall.Codec{Messages: jsoncall.NoProtojson{}}
	if got := echo(c, reflect.TypeFor[*apipb.Method](), `{}`); !strings.Contains(got, "go mod vendor") {
		t.Errorf("got %s", got)
	}
}
