package values

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// Signature converts the arguments and results of one method. It is safe for concurrent use.
type Signature struct {
	names  Names
	method *candid.Method // nil without an interface
	header []byte         // of the arguments
	// ok and failure are the cases of a result of the type variant { Ok; Err }, or nil.
	ok, failure *candid.Field
	returnsJSON bool // the results contain a JSON value
	// goTypes is nil unless the method takes calls in JSON.
	goTypes func() *GoTypes
}

// NewSignature returns the Signature of a method. m is nil if the method has no interface.
func NewSignature(m *candid.Method, names Names) *Signature {
	s := &Signature{names: names, method: m}
	if m == nil {
		return s
	}
	s.returnsJSON = clientjson.HasValue(m.Results)
	if s.header = candid.Header(m.Args); len(m.Results) != 1 {
		return s
	}
	t := m.Results[0].Resolved()
	if ok, failure := findField(t, "Ok"), findField(t, "Err"); t.Kind == candid.Variant && len(t.Fields) == 2 &&
		ok >= 0 && failure >= 0 {
		s.ok, s.failure = &t.Fields[ok], &t.Fields[failure]
	}
	return s
}

// Typed reports whether the method has an interface.
func (s *Signature) Typed() bool { return s.method != nil }

// EncodeArgs returns the argument of a message.
func (s *Signature) EncodeArgs(args []any) ([]byte, error) {
	list := make([]reflect.Value, len(args))
	for i, arg := range args {
		list[i] = reflect.ValueOf(arg)
	}
	if s.method == nil {
		return encodeRaw(list)
	}
	if len(args) != len(s.method.Args) {
		return nil, fmt.Errorf("%d arguments, the program takes %d", len(args), len(s.method.Args))
	}
	e := encoder{names: s.names, out: slices.Clone(s.header)}
	for i, t := range s.method.Args {
		if err := e.value(list[i], t); err != nil {
			return nil, fmt.Errorf("argument %d: %w", i+1, err)
		}
	}
	return e.out, nil
}

// DecodeArgs stores the arguments of a message in dst.
func (s *Signature) DecodeArgs(arg []byte, dst []reflect.Value) error {
	if s.method == nil {
		return decodeRaw(arg, dst)
	}
	if len(dst) != len(s.method.Args) {
		return fmt.Errorf("%d arguments, the program takes %d", len(dst), len(s.method.Args))
	}
	if s.IsJSON(arg) {
		return s.decodeJSONArgs(arg, dst)
	}
	raws, err := candid.Args(arg)
	if err != nil {
		return err
	}
	d := s.decoder(arg)
	d.arguments = true
	return d.list("argument", raws, s.method.Args, dst)
}

func (s *Signature) decoder(message []byte) decoder {
	return decoder{names: s.names, most: 1024 + 8*len(message)}
}

// Failure returns the text of the error in a reply, and reports whether there is one. An error that is not a text is
// written as JSON.
func (s *Signature) Failure(reply []byte) (text string, failed bool, err error) {
	if s.method == nil {
		return "", false, nil
	}
	if r, ok := s.JSONReply(reply); ok && r.Failed {
		return string(r.Text), true, nil
	} else if ok {
		return "", false, nil
	}
	raws, err := candid.Args(reply)
	if err != nil || s.failure == nil {
		return "", false, err
	}
	if len(raws) == 0 {
		return "", false, errors.New("it has no value")
	}
	id, inner, err := raws[0].Case()
	if err != nil || id == s.ok.ID {
		return "", false, err
	}
	if id != s.failure.ID {
		return "", false, errors.New("it has a case that the interface does not declare")
	}
	if s.failure.Type.Resolved().Kind == candid.Text {
		text, err = inner.Text()
	} else {
		text, err = candidjson.Decode(inner.Message(), []*candid.Type{s.failure.Type})
	}
	return text, true, err
}

// resultTypes returns the types of the results apart from the error, for a caller with n Go values. tuple reports that
// they are the fields of the case Ok.
func (s *Signature) resultTypes(n int) (types []*candid.Type, tuple bool, err error) {
	if types = s.method.Results; s.ok != nil {
		switch t := s.ok.Type.Resolved(); {
		case t.Kind == candid.Null:
			types = nil
		case clientjson.IsTuple(t) && n != 1:
			types, tuple = nil, true
			for _, f := range t.Fields {
				types = append(types, f.Type)
			}
		default:
			types = []*candid.Type{t}
		}
	}
	if n != len(types) {
		err = fmt.Errorf("%d results, the program returns %d apart from an error", n, len(types))
	}
	return types, tuple, err
}

// results returns the values in a reply without an error, as resultTypes describes them.
func (s *Signature) results(reply []byte, n int, tuple bool) ([]candid.Raw, error) {
	raws, err := candid.Args(reply)
	if err != nil || s.ok == nil || len(raws) == 0 {
		return raws, err
	}
	_, inner, err := raws[0].Case()
	if err != nil || !tuple {
		return []candid.Raw{inner}, err
	}
	raws = make([]candid.Raw, n)
	for i := 0; err == nil && i < n; i++ {
		raws[i], err = inner.Item(uint32(i))
	}
	return raws, err
}

// DecodeResults stores the results of a reply without an error in dst.
func (s *Signature) DecodeResults(reply []byte, dst []reflect.Value) error {
	if s.method == nil {
		return decodeRaw(reply, dst)
	}
	types, tuple, err := s.resultTypes(len(dst))
	if err != nil {
		return err
	}
	if r, ok := s.JSONReply(reply); ok {
		return s.decodeJSONResults(r.Text, dst, types)
	}
	raws, err := s.results(reply, len(types), tuple)
	if err != nil {
		return err
	}
	return s.decoder(reply).list("result", raws, types, dst)
}

// encodeResults returns the bytes of results, without a header.
func (s *Signature) encodeResults(results []reflect.Value) ([]byte, error) {
	if s.method == nil {
		return encodeRaw(results)
	}
	return s.encodeTyped(results, false)
}

// encodeTyped is encodeResults for a method with an interface. See encoder.anyBytes.
func (s *Signature) encodeTyped(results []reflect.Value, anyBytes bool) ([]byte, error) {
	types, _, err := s.resultTypes(len(results))
	e := encoder{names: s.names, whole: true, oneNaN: true, results: true, anyBytes: anyBytes}
	for i := 0; err == nil && i < len(types); i++ {
		if err = e.value(results[i], types[i]); err != nil {
			err = fmt.Errorf("result %d: %w", i+1, err)
		}
	}
	return e.out, err
}

// EncodeReply returns a reply without an error that has the given results. It returns nil if they do not fit.
func (s *Signature) EncodeReply(results []reflect.Value) []byte {
	data, err := s.encodeResults(results)
	if err != nil {
		return nil
	}
	if s.method == nil {
		return data
	}

	e := encoder{out: candid.Header(s.method.Results)}
	if s.ok != nil {
		e.count(findField(s.method.Results[0].Resolved(), "Ok"))
	}
	return append(e.out, data...)
}

// Matches reports whether a reply without an error has the given results. As in a message, a nil slice equals an empty
// one, and times are equal if they are the same instant. All NaNs are equal. It is an error if the results cannot
// express all of the reply.
func (s *Signature) Matches(reply []byte, results []reflect.Value) (bool, error) {
	if r, ok := s.JSONReply(reply); ok {
		return s.matchesJSON(r.Text, results)
	}
	want, err := s.encodeResults(results)
	if err != nil || s.method == nil {
		return bytes.Equal(reply, want), err
	}
	if s.returnsJSON {
		return s.sameReplies(reply, s.EncodeReply(results))
	}

	decoded := make([]reflect.Value, len(results))
	for i, r := range results {
		if r.Kind() == reflect.Interface && !r.IsNil() {
			r = r.Elem()
		}
		decoded[i] = reflect.New(r.Type()).Elem()
	}
	if err := s.DecodeResults(reply, decoded); err != nil {
		return false, err
	}
	got, err := s.encodeResults(decoded)
	return bytes.Equal(got, want), err
}

// FormatArgs returns the arguments of a message as text.
func (s *Signature) FormatArgs(arg []byte) string {
	if s.method == nil && len(arg) == 0 {
		return ""
	}
	if list := []json.RawMessage(nil); s.IsJSON(arg) && json.Unmarshal(arg, &list) == nil {
		return joinJSON(list)
	}
	raws, err := candid.Args(arg)
	if s.method == nil || err != nil {
		return strconv.Quote(string(arg))
	}
	return format(raws, s.method.Args)
}

// FormatReply returns the results in a reply without an error as text.
func (s *Signature) FormatReply(reply []byte) string {
	if s.method == nil {
		return strconv.Quote(string(reply))
	}
	types, tuple, _ := s.resultTypes(-1) // any number of results will do
	if r, ok := s.JSONReply(reply); ok {
		return formatJSON(r.Text, len(types))
	}
	raws, err := s.results(reply, len(types), tuple)
	if err != nil {
		return strconv.Quote(string(reply))
	}
	return format(raws, types)
}

// FormatResults returns Go values as FormatReply prints a reply with them.
func (s *Signature) FormatResults(results []reflect.Value) string {
	data, err := s.encodeResults(results)
	if err != nil {
		return "(" + err.Error() + ")"
	}
	if s.method == nil {
		return strconv.Quote(string(data))
	}
	types, _, _ := s.resultTypes(len(results))                    // encodeResults has checked the number
	raws, _ := candid.Args(append(candid.Header(types), data...)) // just encoded
	return format(raws, types)
}

func format(raws []candid.Raw, types []*candid.Type) string {
	var b bytes.Buffer
	for i := range min(len(raws), len(types)) {
		if i > 0 {
			b.WriteString(", ")
		}
		text, err := candidjson.Decode(raws[i].Message(), types[i:i+1])
		if err != nil {
			text = "(" + err.Error() + ")"
		}
		b.WriteString(text)
	}
	return b.String()
}

var errRaw = errors.New("a method without an interface takes and returns one string or []byte; " +
	"give the program its Interface to use other values")

func isRaw(v reflect.Value) bool {
	return v.Kind() == reflect.String || v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8
}

func encodeRaw(list []reflect.Value) ([]byte, error) {
	switch {
	case len(list) == 0:
		return nil, nil
	case len(list) > 1 || !isRaw(list[0]):
		return nil, errRaw
	case list[0].Kind() == reflect.String:
		return []byte(list[0].String()), nil
	}
	return bytes.Clone(list[0].Bytes()), nil
}

func decodeRaw(data []byte, dst []reflect.Value) error {
	switch {
	case len(dst) == 0:
	case len(dst) > 1 || !isRaw(dst[0]):
		return errRaw
	case dst[0].Kind() == reflect.String:
		dst[0].SetString(string(data))
	default:
		dst[0].SetBytes(bytes.Clone(data))
	}
	return nil
}
