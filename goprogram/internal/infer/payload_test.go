package infer

import "testing"

func TestPayloadsWithoutADeclaredType(t *testing.T) {
	expectInferences(t, []inference{{
		name: "a helper encodes it again",
		source: `
			type Command struct{ Op string; Body any }
			type Put struct{ Key string; N int8; Unread bool }
			func recode(from, to any) error { b, _ := json.Marshal(from); return json.Unmarshal(b, to) }
			func as[T any](from any) (v T) { recode(from, &v); return v }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				switch c.Op {
				case "put": var p Put; recode(c.Body, &p); store.Use(p.Key, p.N)
				case "drop": store.Use(as[[]string](c.Body))
				case "keep": store.Use(c.Body)
				}
			}`,
		want: `
			put: json(Command{Op =put, Body Put{Key string, N int8}})
			drop: json(Command{Op =drop, Body []string})
			keep: json(Command{Op =keep, Body string})
			(other): json(Command{Op string(put|drop|keep)})`,
	}, {
		name: "it is encoded once for all kinds",
		source: `
			type Command struct{ Op int8; Body map[string]any }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				b, _ := json.Marshal(c.Body)
				switch c.Op {
				case 1: json.Unmarshal(b, new(struct{ A bool }))
				case 2: json.Unmarshal(b, new(struct{ B bool }))
				}
			}`,
		want: `
			1: json(Command{Op =1, Body {A bool}})
			2: json(Command{Op =2, Body {B bool}})
			(other): json(Command{Op int8(1|2), Body *map[string]string})`,
	}, {
		name: "the one option with a payload is no kind",
		source: `
			type Command struct{ Mode string; Body any }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				if b, _ := json.Marshal(c.Body); c.Mode == "long" { json.Unmarshal(b, new(struct{ A bool })) }
			}`,
		want: `json(Command{Mode string(long), Body {A bool}})`,
	}, {
		name: "assertions of a map and its keys",
		source: `
			type Command struct{ Op string; Body any }
			func text(m map[string]any, key string) string { s, _ := m[key].(string); return s }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				switch c.Op {
				case "add":
					m := c.Body.(map[string]interface{})
					store.Use(m["name"].(string), int32(m["n"].(float64)), text(m, "note"), m["any"])
					if v, ok := m["price"]; ok { store.Use(v.(float64)) }
				case "tag":
					m, ok := c.Body.(map[string]any)
					if !ok { return }
					for _, tag := range m["tags"].([]any) { store.Use(tag.(map[string]any)["on"].(bool)) }
				case "scale":
					store.Use(c.Body.(float64))
				case "sum":
					for _, n := range c.Body.(map[string]any) { store.Use(n.(float64)) }
				}
			}`,
		want: `
			add: json(Command{Op =add, Body {name string, n int32, note *string, any string, price *float64}})
			tag: json(Command{Op =tag, Body {tags []{on bool}}})
			scale: json(Command{Op =scale, Body float64})
			sum: json(Command{Op =sum, Body map[string]float64})
			(other): json(Command{Op string(add|tag|scale|sum)})`,
	}, {
		name: "the command is a map",
		source: `
			func (f *FSM) Apply(data []byte) {
				var c map[string]any
				json.Unmarshal(data, &c)
				switch c["op"] {
				case "set": store.Use(c["key"].(string), c["value"])
				case "put": b, _ := json.Marshal(c); json.Unmarshal(b, new(struct{ A bool }))
				case "again": json.Unmarshal(data, new(struct{ B bool }))
				}
			}`,
		want: `
			set: json({op =set, key string, value string})
			put: json({op =put, A bool})
			again: json({op =again, B bool})
			(other): json({op *string})`,
	}, {
		name: "the command is a map of strings",
		source: `
			func (f *FSM) Apply(data []byte) {
				var c map[string]string
				json.Unmarshal(data, &c)
				switch c["op"] {
				case "set": store.Use(c["key"], c["value"])
				case "del": store.Use(c["key"])
				}
			}`,
		want: `
			set: json({op =set, key string, value string})
			del: json({op =del, key string})
			(other): json({op string})`,
	}, {
		name: "a type switch, with a type that JSON never has",
		source: `
			type Command struct{ Value any }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				switch v := c.Value.(type) {
				case float64: store.Use(v)
				case int, bool, nil:
				}
			}`,
		want: `json(Command{Value *either(float json(float64) | bool json(bool) | string json(string))})`,
	}, {
		name: "a map that is kept may be empty, or have further keys",
		source: `
			type Command struct{ Labels map[string]string }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				store.Use(c.Labels["zone"], c.Labels)
			}`,
		want: `json(Command{Labels *{zone *string, inline map[string]string}})`,
	}, {
		name: "a map that is kept has the keys that are asserted later",
		source: `
			type Command struct{ Item map[string]any }
			func total(item map[string]any) (string, float64) { return item["note"].(string), item["price"].(float64) }
			func (f *FSM) Apply(data []byte) {
				var c Command
				json.Unmarshal(data, &c)
				note, _ := c.Item["note"].(string)
				store.Use(c.Item["id"].(string), note, c.Item)
			}`,
		want: `json(Command{Item {note &string, id string, price float64, inline map[string]string}})`,
	}, {
		name: "numbers that are converted to bytes",
		source: `
			type Kind uint8
			const (Text Kind = iota; List)
			func (f *FSM) Apply(data []byte) {
				var c map[string]any
				json.Unmarshal(data, &c)
				switch Kind(c["kind"].(float64)) {
				case Text: json.Unmarshal([]byte(c["body"].(string)), new(struct{ A bool }))
				case List: for _, n := range c["body"].([]any) { store.Use(byte(n.(float64))) }
				}
			}`,
		want: `
			Text: json({kind =Text, body json({A bool})})
			List: json({kind =List, body []float64})
			(other): json({kind uint8(Text|List)})`,
	}, {
		name: "the kinds in a batch",
		source: `
			type Command struct{ Op string; Body any }
			func (f *FSM) Apply(data []byte) {
				var batch []Command
				json.Unmarshal(data, &batch)
				for _, c := range batch {
					switch c.Op {
					case "add": store.Use(c.Body.(float64))
					case "name": store.Use(c.Body.(map[string]any)["to"].(string))
					case "clear":
					}
				}
			}`,
		want: `json([]either(add Command{Op =add, Body &json(float64)} | ` +
			`name Command{Op =name, Body &json({to string})} | clear Command{Op =clear, Body *json(string)}))`,
	}})
}

func TestWhichFormsKeepAGuessedPayload(t *testing.T) {
	const recode = `b, _ := json.Marshal(c.Body); `
	for use, want := range map[string]bool{
		`store.Use(c.Body)`:                                                     false,
		`store.Use(c.Body.(string))`:                                            false,
		`store.Use(c.Body.(float64))`:                                           false,
		`store.Use(c.Body.(map[string]any))`:                                    true,
		`store.Use(c.Body.(map[string]any)["a"].(bool))`:                        false,
		`store.Use(c.Args["a"])`:                                                true,
		`store.Use(c.Args["a"].(float64))`:                                      false,
		`store.Use(c.Args["a"].(float64)); store.Use(c)`:                        true,
		`store.Use(c.Labels["zone"]); store.Use(c.Labels)`:                      false,
		recode + `var v struct{ N int }; json.Unmarshal(b, &v); store.Use(v)`:   false,
		recode + `var v struct{ N []any }; json.Unmarshal(b, &v); store.Use(v)`: true,
		recode + `json.Unmarshal(b, new(bool)); store.Use(b)`:                   true,
	} {
		p := newTestProgram(t, `func (f *FSM) Apply(data []byte) {
			var c struct{ Body any; Args map[string]any; Labels map[string]string }
			json.Unmarshal(data, &c); `+use+` }`)
		if got := p.Method(p.apply, p.params).Forms[0].KeepsGuess; got != want {
			t.Errorf("%s: got %v, want %v", use, got, want)
		}
	}
}
