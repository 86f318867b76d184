package keycopy

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// now is the time at which the tests write and read lines.
const now = 1_800_000_000_000

// byPairs sorts the pairs of a hash or a sorted set, which have no order.
func byPairs(k *Key) {
	if k.Type != Hash && k.Type != SortedSet {
		return
	}
	pairs := slices.Collect(slices.Chunk(k.Elements, 2))
	slices.SortFunc(pairs, slices.Compare)
	k.Elements = slices.Concat(pairs...)
}

// The line of a key restores all bytes of the key and its value.
func TestALineRestoresTheKey(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.OneOf(rapid.String(), rapid.Map(rapid.SliceOf(rapid.Byte()), func(b []byte) string { return string(b) }))
		ttl := rapid.Int64Range(0, 1<<50)
		k := &Key{Database: rapid.IntRange(0, 15).Draw(t, "db"), Name: text.Draw(t, "name"), ExpiresAt: ttl.Draw(t, "ttl")}
		k.Type = rapid.SampledFrom([]Type{String, List, Set, Hash, SortedSet, Stream}).Draw(t, "type")
		switch k.Type {
		case String:
			k.Elements = []string{text.Draw(t, "value")}
		case Stream:
			if k.More = rapid.Bool().Draw(t, "more"); k.More {
				k.Build = [][]string{{"XADD", "1-1", text.Draw(t, "field"), ""}, {"XSETID", "1-2"}}
			} else {
				k.Elements = []string{"payload" + text.Draw(t, "payload")}
			}
		case List, Set:
			k.Elements, k.More = rapid.SliceOfN(text, 1, 5).Draw(t, "elements"), rapid.Bool().Draw(t, "more")
		case Hash, SortedSet:
			for _, name := range rapid.SliceOfNDistinct(text, 1, 5, rapid.ID).Draw(t, "names") {
				value := text.Draw(t, "value")
				if k.Type == SortedSet {
					value = rapid.SampledFrom([]string{"1", "-0.5", "inf", "-inf", "1e+20", "0.10000000000000001"}).Draw(t, "score")
				} else if d := ttl.Draw(t, "field's ttl"); d > 0 {
					if k.FieldExpiresAt == nil {
						k.FieldExpiresAt = map[string]int64{}
					}
					k.FieldExpiresAt[name] = d
				}
				k.Elements = append(k.Elements, name, value)
			}
		}
		b, err := AppendLine(nil, k, now)
		if err != nil {
			t.Fatal(err)
		}
		if bytes.IndexByte(b, '\n') != len(b)-1 {
			t.Fatalf("not one line: %q", b)
		}
		got, err := ParseLine(b, now)
		if err != nil {
			t.Fatalf("%s: %v", b, err)
		}
		byPairs(k)
		byPairs(got)
		if !reflect.DeepEqual(k, got) {
			t.Fatalf("%+v became %+v: %s", k, got, b)
		}
	})
}

// The error for a wrong line names the mistake.
func TestAWrongLineIsExplained(t *testing.T) {
	for line, want := range map[string]string{
		`hello`:                                                           "want a JSON object",
		`{"key":"a"}`:                                                     "want either value or value_base64",
		`{"value":"a"}`:                                                   "want either key or key_base64",
		`{"key":"a","value":"\udc80"}`:                                    "half of a character",
		`{"key":"a","value":"\ud83d\n"}`:                                  "half of a character",
		`{"key":"a","value":"b","db":1.5}`:                                "1.5 is no whole number",
		`{"key":"a","value":true}`:                                        "want a string",
		`{"key":"a","value":null}`:                                        "want",
		`{"key":"a","value":"b"} {}`:                                      "one JSON object",
		`{"key":"a","vale":"b"}`:                                          "vale",
		`{"key":"a","value":"b","ttl":-2}`:                                "ttl: -2: want seconds",
		`{"key":"a","value":"b","ttl":1e300}`:                             "want seconds",
		`{"key":"a","value":"b","db":-1}`:                                 "db -1",
		`{"key":"a","value":"b","more":true}`:                             "only one line",
		"{\"key\":\"\xff\",\"value\":\"b\"}":                              "not valid UTF-8",
		`{"key":"a","value_base64":"?"}`:                                  "base64",
		`{"key":"a","type":"list","value":[]}`:                            "at least one element",
		`{"key":"a","type":"list","value":"b"}`:                           "array of strings",
		`{"key":"a","type":"set","value":[[1]]}`:                          "array of strings",
		`{"key":"a","type":"hash","value":{"f":null}}`:                    "object of strings",
		`{"key":"a","type":"zset","value":{"m":"x"}}`:                     "object of numbers",
		`{"key":"a","type":"zset","value":{"m":"nan"}}`:                   "object of numbers",
		`{"key":"a","type":"stream","value":"b"}`:                         "want dump",
		`{"key":"a","type":"stream","value":[["DEL","b"]]}`:               "XADD, XSETID",
		`{"key":"a","type":"stream","value":[["XGROUP"]]}`:                "XADD, XSETID",
		`{"key":"a","type":"stream","dump":""}`:                           "dump",
		`{"key":"a","type":"tree","value":"b"}`:                           "want one of the types",
		`{"key":"a","value":"b","field_ttl":{"b":1}}`:                     "a hash",
		`{"key":"a","type":"hash","value":{"f":"v"},"field_ttl":{"f":0}}`: "above 0",
	} {
		if _, err := ParseLine([]byte(line), now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want an error with %q", line, err, want)
		}
	}
}

// Other programs write numbers for texts, and whole numbers with a fraction.
func TestNumbersInALine(t *testing.T) {
	for line, want := range map[string]string{
		`{"key":7,"value":42}`: "0 7 [42] 0",
		`{"key":"a","value":5.0,"db":2.0,"expires_at_ms":1.8e12}`:         "2 a [5.0] 1800000000000",
		`{"key":"a","value":12345678901234567890,"ttl":"1.5","db":"3"}`:   "3 a [12345678901234567890] 1800000001500",
		`{"key":"a","type":"LIST","value":[-1,"\ud83d\ude00","\\ud83d"]}`: "0 a [-1 \U0001F600 \\ud83d] 0",
		`{"key":"a","type":"hash","value":{"n":0.5},"db":null}`:           "0 a [n 0.5] 0",
	} {
		k, err := ParseLine([]byte(line), now)
		if err != nil || fmt.Sprintf("%d %s %v %d", k.Database, k.Name, k.Elements, k.ExpiresAt) != want {
			t.Errorf("%s: %+v, %v, want %s", line, k, err, want)
		}
	}
}

// A time of expiry holds however old the file is. Files that have only a TTL still load.
func TestExpiriesOfALine(t *testing.T) {
	for fields, want := range map[string][2]int64{
		`"ttl":12.5,"field_ttl":{"f":0.0001}`:                                            {now + 12500, now + 1},
		`"ttl":12.5,"expires_at_ms":7,"field_ttl":{"f":1},"field_expires_at_ms":{"f":8}`: {7, 8},
		`"expires_at_ms":7,"field_expires_at_ms":{"f":8}`:                                {7, 8},
		`"ttl":-1,"field_ttl":{"f":-1}`:                                                  {0, 0},
		`"expires_at_ms":-1,"field_expires_at_ms":{"f":-1}`:                              {0, 0},
		`"ttl":null`: {0, 0},
	} {
		k, err := ParseLine([]byte(`{"key":"k","type":"hash","value":{"f":"v"},`+fields+`}`), now)
		if err != nil || [2]int64{k.ExpiresAt, k.FieldExpiresAt["f"]} != want {
			t.Errorf("%s: %+v, %v, want %d", fields, k, err, want)
		}
	}
	b, err := AppendLine(nil, &Key{Name: "k", Type: String, Elements: []string{"v"}, ExpiresAt: now + 1500}, now)
	if want := `{"key":"k","value":"v","ttl":1.5,"expires_at_ms":1800000001500}` + "\n"; string(b) != want || err != nil {
		t.Errorf("wrote %s, %v, want %s", b, err, want)
	}
}

// A library that can be parsed can be written, and means the same again.
func FuzzParseLibrary(f *testing.F) {
	f.Fuzz(func(t *testing.T, b []byte) {
		l, err := ParseLibrary(b)
		if err != nil {
			return
		}
		again, err := AppendLibrary(nil, l)
		if err != nil {
			t.Fatalf("%q: %v", b, err)
		}
		if got, err := ParseLibrary(again); got != l || err != nil {
			t.Fatalf("%q: %+v became %+v, %v", b, l, got, err)
		}
	})
}

// A line that can be parsed can be written, and means the same again.
func FuzzParseLine(f *testing.F) {
	for _, l := range []string{
		`{"key":"greeting","value":"hello","ttl":12.5}`,
		`{"db":1,"key":"queue","type":"list","value":["first","second"],"more":true}`,
		`{"key":"user:1","type":"hash","value":{"name":"Ada"},"field_ttl":{"name":60}}`,
		`{"key":"scores","type":"zset","value":{"ada":1.5,"bob":"inf"}}`,
		`{"key":"events","type":"stream","dump":"FQMQ"}`,
		`{"key":"events","type":"stream","value":[["XADD","1-1","name","Ada"],["XGROUP","CREATE","g","1-1"]],"more":true}`,
		`{"key_base64":"/w==","value_base64":"/v8="}`,
	} {
		f.Add([]byte(l))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		k, err := ParseLine(b, now)
		if err != nil {
			return
		}
		again, err := AppendLine(nil, k, now)
		if err != nil {
			t.Fatalf("%q: %v", b, err)
		}
		got, err := ParseLine(again, now)
		if err != nil {
			t.Fatalf("%q became %q: %v", b, again, err)
		}
		byPairs(k)
		byPairs(got)
		if !reflect.DeepEqual(k, got) {
			t.Fatalf("%q: %+v became %+v", b, k, got)
		}
	})
}
