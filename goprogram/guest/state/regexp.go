package state

import (
	"errors"
	"reflect"
	"regexp"
)

// compilers has the ways to make a regexp.Regexp. Its MarshalText omits which one was used, so the saved text begins
// with an index of this list.
var compilers = [...]func(string) (*regexp.Regexp, error){regexp.Compile, compileLongest, regexp.CompilePOSIX}

func compileLongest(expr string) (*regexp.Regexp, error) {
	re, err := regexp.Compile(expr)
	if err == nil {
		re.Longest()
	}
	return re, err
}

// The builder leaves this file out of a program that does not import package regexp, whose code is a tenth of a module.
func init() {
	marshalers[asText-asBinary].marshal = marshalText
	marshalers[asText-asBinary].unmarshal = unmarshalText
}

func marshalText(v any) ([]byte, error) {
	re, ok := v.(*regexp.Regexp)
	if !ok {
		return v.(textCodec).MarshalText()
	}
	for i, compile := range compilers {
		if twin, err := compile(re.String()); err == nil && reflect.DeepEqual(twin, re) {
			return append([]byte{byte(i)}, re.String()...), nil
		}
	}
	return nil, errors.New("compiling its text gives another expression")
}

func unmarshalText(v any, data []byte) error {
	re, ok := v.(*regexp.Regexp)
	if !ok {
		return v.(textCodec).UnmarshalText(data)
	}
	check(len(data) > 0 && int(data[0]) < len(compilers))
	compiled, err := compilers[data[0]](string(data[1:]))
	if err == nil {
		*re = *compiled
	}
	return err
}
