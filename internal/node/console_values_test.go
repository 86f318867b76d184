package node

import (
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"
	"testing"
)

// shownValue is the answer of the route value.
type shownValue struct {
	Rows [][]any
	Next string
	Part struct {
		Text        string
		End, Length int
	}
}

// value asks for a value as the page does.
func (v *visitor) value(key, parameters string) (shown shownValue) {
	v.t.Helper()
	path, id, _ := strings.Cut(valuePath(key), "?")
	res := v.send("POST", path, id+"&"+parameters)
	body, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != 200 || json.Unmarshal(body, &shown) != nil {
		v.t.Fatalf("%.20s with %s has the status %d and the answer %.200s: %v", key, parameters, res.StatusCode, body, err)
	}
	return shown
}

// mustReach joins all parts of a text that has no hidden characters.
func (v *visitor) mustReach(want, key, parameters string) {
	v.t.Helper()
	var got string
	for shown := (shownValue{}); got == "" || shown.Part.End < shown.Part.Length; got += shown.Part.Text {
		if shown = v.value(key, parameters+"&offset="+strconv.Itoa(shown.Part.End)); shown.Part.Text == "" {
			break
		}
	}
	if got != want {
		v.t.Errorf("%.20s with %s has %d bytes, want %d: %.50q", key, parameters, len(got), len(want), got)
	}
}

// digestOf returns the parameter for the rest of a cell that is cut off.
func digestOf(t *testing.T, cell any) string {
	t.Helper()
	cut, isCut := cell.(map[string]any)
	if !isCut {
		t.Fatalf("the cell %.50q is not cut off", cell)
	}
	return fmt.Sprint("digest=", cut["digest"])
}

// A visitor reaches every byte of every type, and no part ends within a character.
func TestConsoleReachesEveryByte(t *testing.T) {
	t.Parallel()
	m, v := startConsole(t)
	c := m.client()
	var long string
	for i := 0; len(long) < 140_000; i++ {
		long += fmt.Sprint(i, strings.Repeat("€", 100))
	}
	longestKey := strings.Repeat("k", 64<<10)
	c.must("+OK", "SET", longestKey, long)
	v.mustReach(long, longestKey, "")
	c.must("+OK", "JSON.SET", "doc", "$", `{"a":"`+long+`"}`)
	v.get(valuePath("doc")+"&path=$", 200, `"whole":"$[\"a\"]"`)
	v.mustReach(`"`+long+`"`, "doc", "text="+url.QueryEscape(`$["a"]`))
	v.mustReach(`{"a":"`+long+`"}`, "doc", "text=$")

	c.must(":2", "RPUSH", "list", long[1:], long)
	c.must(":1", "SADD", "set", long)
	c.must(":1", "ZADD", "zset", "1", long)
	c.must(":1", "HSET", "hash", long, "v")
	c.must("1-1", "XADD", "stream", "1-1", long, "v")
	for _, key := range []string{"list", "set", "zset", "hash", "stream"} {
		rows := v.value(key, "").Rows
		v.mustReach(long, key, digestOf(t, rows[len(rows)-1][0]))
	}

	// An element is never mistaken for the one that has taken its place.
	rows := v.value("list", "").Rows
	c.must("+OK", "LTRIM", "list", "1", "-1")
	v.get(valuePath("list")+"&"+digestOf(t, rows[0][0]), 409, "has changed")
	v.mustReach(long, "list", digestOf(t, rows[1][0]))

	c.must(":2", "RPUSH", "edge", strings.Repeat("e", 512), strings.Repeat("e", 513))
	if rows = v.value("edge", "").Rows; rows[0][0] != strings.Repeat("e", 512) {
		t.Errorf("an element that fits is shown as %v", rows[0][0])
	}
	v.mustReach(strings.Repeat("e", 513), "edge", digestOf(t, rows[1][0]))
}

// Pages get shorter where elements are large, and together have all elements and fields.
func TestConsolePagesThroughLargeElements(t *testing.T) {
	t.Parallel()
	m, v := startConsole(t)
	c := m.client()
	c.must(":1", "EVAL", `for i = 1, 30 do redis.call('rpush', 'list', i .. string.rep('x', 100000)) end
		local n = 0
		for id, fields in ipairs({120, 2100, 900, 1}) do
			local args = {}
			for i = 1, fields do n = n + 1; args[2 * i - 1] = n; args[2 * i] = 'v' end
			redis.call('xadd', 'stream', id, unpack(args))
		end
		return 1`, "0")
	for key, want := range map[string]struct{ rows, pages int }{"list": {30, 3}, "stream": {3121, 5}} {
		rows, pages := 0, 0
		for shown := (shownValue{}); pages == 0 || shown.Next != "" && pages < 50; pages++ {
			shown = v.value(key, "from="+shown.Next)
			for _, row := range shown.Rows {
				if key == "stream" && len(row) == 1 {
					continue
				}
				text := fmt.Sprint(row[0])
				if rows++; text != strconv.Itoa(rows) && !strings.Contains(text, fmt.Sprintf("text:%dx", rows)) {
					t.Fatalf("row %d of the %s is %.100s", rows, key, text)
				}
			}
		}
		if rows != want.rows || pages != want.pages {
			t.Errorf("the %s has %d rows on %d pages, want %+v", key, rows, pages, want)
		}
	}
	v.get(valuePath("stream")+"&from=2-0/1000", 200, `["2-0, fields 1001 to 2000 of 2100"]`)
}
