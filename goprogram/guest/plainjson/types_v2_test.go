package plainjson_test

import "encoding/json/jsontext"

type (
	marshalerTo     int
	unmarshalerFrom int
)

func (marshalerTo) MarshalJSONTo(e *jsontext.Encoder) error          { return e.WriteToken(jsontext.True) }
func (*unmarshalerFrom) UnmarshalJSONFrom(d *jsontext.Decoder) error { return d.SkipValue() }

func init() { unusualTypes = append(unusualTypes, typesOf(marshalerTo(0), unmarshalerFrom(0))...) }
