// Client calls each method Echo… with generated JSON, and compares the response with a direct call through
// package exactjson. Its arguments are the program's URL, the number of calls for each method, and a seed.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log"
	"maps"
	"math/big"
	"math/rand/v2"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"shared/exactjson"
	"shared/service"
)

var random *rand.Rand

func pick(list ...string) string { return list[random.IntN(len(list))] }

// samples has values for the types with unmarshalers.
var samples = map[reflect.Type][]string{
	reflect.TypeFor[time.Time]():       {`"2030-01-01T00:30:00+02:00"`, `"1999-12-31T23:59:59.5Z"`},
	reflect.TypeFor[big.Int]():         {`123456789012345678901234567890`, `-1`},
	reflect.TypeFor[json.RawMessage](): {`{"a": [1, "<"]}`, `"done"`, `null`},
	reflect.TypeFor[json.Number]():     {`1.50`, `18446744073709551616`},
	reflect.TypeFor[service.Email]():   {`"a@example.com"`},
	reflect.TypeFor[service.State]():   {`"open"`, `"paid"`},
}

func fill(v reflect.Value, depth int) {
	switch t, k := v.Type(), v.Kind(); {
	case k == reflect.Struct && samples[t] == nil:
		for i := range v.NumField() {
			fill(v.Field(i), depth)
		}
	case !v.CanSet():
	case samples[t] != nil:
		check(json.Unmarshal([]byte(pick(samples[t]...)), v.Addr().Interface()))
	case k == reflect.Array:
		for i := range v.Len() {
			fill(v.Index(i), depth)
		}
	case random.IntN(4) == 0 || depth > 3 && (k == reflect.Pointer || k == reflect.Slice || k == reflect.Map):
	case k == reflect.Bool:
		v.SetBool(true)
	case k == reflect.String:
		v.SetString(pick("a", "<é\u2028\"\x00>", "12"))
	case v.CanInt():
		v.SetInt(int64(random.Uint64()) >> random.IntN(64))
	case v.CanUint():
		v.SetUint(random.Uint64() >> random.IntN(64))
	case v.CanFloat():
		v.SetFloat(random.NormFloat64() * 1e5)
	case k == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		fill(v.Elem(), depth+1)
	case k == reflect.Slice:
		v.Set(reflect.MakeSlice(t, random.IntN(3), 2))
		for i := range v.Len() {
			fill(v.Index(i), depth+1)
		}
	case k == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range random.IntN(3) {
			key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
			fill(key, depth+1)
			fill(value, depth+1)
			v.SetMapIndex(key, value)
		}
	}
}

// mutate changes a few parts of a decoded value, as a client with other types would.
func mutate(v any) any {
	if random.IntN(25) == 0 {
		return json.RawMessage(pick("null", "null", "[]", "{}", `"x"`, "1.5", "300", "\"\xff\""))
	}
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = mutate(v[i])
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			value := mutate(v[key])
			delete(v, key)
			if key = pick(key, key, key, key, key, strings.ToUpper(key), ""); key != "" {
				v[key] = value
			}
		}
		if random.IntN(25) == 0 {
			v["misspelt"] = 1
		}
	}
	return v
}

func generate(t reflect.Type) json.RawMessage {
	v := reflect.New(t)
	fill(v.Elem(), 0)
	text, err := json.Marshal(v.Interface())
	if err != nil {
		return []byte("{}")
	}
	if random.IntN(2) == 0 {
		return text
	}

	var decoded any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	check(d.Decode(&decoded))
	text, err = json.Marshal(mutate(decoded))
	check(err)
	return text
}

// direct returns the outcome and the result of a call without a cluster.
func direct(method reflect.Value, args []json.RawMessage) (outcome, result string) {
	var in []reflect.Value
	for i, arg := range args {
		t := method.Type().In(i)
		v := reflect.New(t)
		if (exactjson.Decoder{DisallowUnknownFields: true}).Unmarshal(arg, v.Interface()) != nil {
			return "refused", ""
		}
		in = append(in, v.Elem())
	}

	var out []any
	for _, v := range method.Call(in) {
		result := reflect.New(v.Type())
		result.Elem().Set(v)
		out = append(out, result.Interface())
	}
	text, err := exactjson.Marshal(&out)
	if err != nil {
		return "panic", ""
	}
	return "ok", string(text)
}

var session, sequence uint64

type response struct {
	Outcome, Error string
	Result         json.RawMessage
	Session        uint64
}

// post retries until the replicas have decided.
func post(url string, body []byte) (r response) {
	sequence++
	for {
		request, err := http.NewRequest(http.MethodPost, url, bytes.NewReader(body))
		check(err)
		if session != 0 {
			request.Header.Set("Lockstep-Session", fmt.Sprint(session))
			request.Header.Set("Lockstep-Sequence", fmt.Sprint(sequence))
		}
		answer, err := http.DefaultClient.Do(request)
		check(err)
		r = response{}
		check(json.NewDecoder(answer.Body).Decode(&r))
		answer.Body.Close()
		if answer.StatusCode <= http.StatusInternalServerError {
			return r
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func main() {
	url := os.Args[1]
	calls, _ := strconv.Atoi(os.Args[2])
	seed, _ := strconv.ParseUint(os.Args[3], 10, 64)
	random = rand.New(rand.NewPCG(seed, 0))
	session = post(url[:strings.LastIndex(url, "/")]+"/sessions", nil).Session

	s, counts := reflect.ValueOf(service.New()), map[string]int{}
	for i := range s.NumMethod() {
		name, method := s.Type().Method(i).Name, s.Method(i)
		for n := 0; n < calls && strings.HasPrefix(name, "EchoT"); n++ {
			args := []json.RawMessage{generate(method.Type().In(0)), generate(method.Type().In(1))}
			body := fmt.Appendf(nil, "[%s, %s]", args[0], args[1])
			outcome, result := direct(method, args)
			if got := post(url+"/update/"+name, body); got.Outcome != outcome || string(got.Result) != result {
				log.Fatalf("%s %s\ngot  %s %s%s\nwant %s %s",
					name, body, got.Outcome, got.Result, got.Error, outcome, result)
			}
			counts[outcome]++
		}
	}

	if got := string(post(url+"/query/Echoes", nil).Result); got != fmt.Sprint(counts["ok"]) {
		log.Fatalf("%s calls have changed the state, want those that were ok: %v", got, counts)
	}
	if counts["ok"] < counts["refused"] || counts["refused"] == 0 {
		log.Fatalf("want mostly valid calls, and some others: %v", counts)
	}
	fmt.Println(counts)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
