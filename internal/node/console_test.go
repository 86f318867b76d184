package node

import (
	"bufio"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/quorddb/quord/internal/front/web"
)

// visitor uses the routes of the console like a browser.
type visitor struct {
	t      *testing.T
	addr   string
	host   string // the name in the address bar, if that is not addr
	header http.Header
}

// startConsole starts a node with a console.
func startConsole(t *testing.T, flags ...string) (*machine, *visitor) {
	t.Helper()
	m, addr := newMachine(t), freeAddr(t)
	m.start(append(flags, "--init", "--http-addr", addr)...)
	m.healthy(1)
	return m, &visitor{t: t, addr: addr, header: http.Header{}}
}

func (v *visitor) send(method, path, form string) *http.Response {
	v.t.Helper()
	req, err := http.NewRequestWithContext(v.t.Context(), method, "http://"+v.addr+path, strings.NewReader(form))
	if err != nil {
		v.t.Fatal(err)
	}
	req.Host, req.Header, req.Close = v.host, v.header.Clone(), true
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	res, err := (&http.Client{Timeout: eventTimeout}).Do(req)
	if err != nil {
		v.t.Fatal(err)
	}
	v.t.Cleanup(func() { res.Body.Close() })
	return res
}

// get returns a page, which must have a status code and some texts.
func (v *visitor) get(path string, code int, texts ...string) string {
	v.t.Helper()
	res := v.send("GET", path, "")
	if res.StatusCode != code {
		v.t.Fatalf("%s has the status %d, want %d", path, res.StatusCode, code)
	}
	body, err := io.ReadAll(res.Body)
	for _, text := range texts {
		if err != nil || !strings.Contains(string(body), text) {
			v.t.Errorf("%s lacks %s: %s %v", path, text, body, err)
		}
	}
	return string(body)
}

func (v *visitor) login(user, password string, code int) {
	v.t.Helper()
	res := v.send("POST", "/console/login", url.Values{"user": {user}, "password": {password}}.Encode())
	if res.StatusCode != code {
		v.t.Fatalf("the login of %s has the status %d, want %d", user, res.StatusCode, code)
	}
	for _, c := range res.Cookies() {
		if !c.HttpOnly || c.SameSite != http.SameSiteStrictMode {
			v.t.Errorf("other pages can use the cookie %s", c)
		}
		v.header.Set("Cookie", c.Name+"="+c.Value)
	}
}

// firstBeat opens a stream, and returns its first event of each kind.
func (v *visitor) firstBeat() (events map[string]string, rest io.Reader) {
	v.t.Helper()
	stream := bufio.NewReader(v.send("GET", "/console/stream", "").Body)
	events = map[string]string{}
	for name := ""; events["refused"] == ""; {
		line, err := stream.ReadString('\n')
		if err != nil {
			v.t.Fatalf("the stream ends after %v: %v", events, err)
		}
		switch field, text, _ := strings.Cut(strings.TrimSpace(line), ": "); field {
		case "event":
			name = text
		case "data":
			events[name] = text
		}
	}
	return events, stream
}

func valuePath(key string) string {
	return "/console/value?id=" + base64.RawURLEncoding.EncodeToString([]byte(key))
}

var dataRoutes = []string{"/console/stream", "/console/keys", valuePath("k"), "/console/lookup?key=k", "/console/slowlog", "/console/keyspaces", "/console/notable", "/console/routes", "/console/clients", "/console/usage", "/console/figures"}

func TestConsoleShowsData(t *testing.T) {
	t.Parallel()
	m, v := startConsole(t)
	v.get("/", 200, "<title>Quord</title>")
	if policy := v.send("GET", "/pages/main.js", "").Header.Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'none'; script-src 'self';") {
		t.Errorf("the policy is %q", policy)
	}
	c := m.client()
	c.must("+OK", "SET", "a*\xff\n", "line\x00", "EX", "1000000")
	c.must(":1", "HSET", "ah", "f", "v")
	c.must(":2", "RPUSH", "l", "x", "y")
	c.must(":1", "SADD", "s", "m")
	c.must(":1", "ZADD", "z", "1.5", "m")
	c.must("1-1", "XADD", "x", "1-1", "f", "v")
	for key, rows := range map[string]string{
		"ah": `[["f","v"]]`, "l": `[["x"],["y"]]`, "s": `[["m"]]`, "z": `[["m","1.5"]]`, "x": `[["1-1"],["f","v"]]`,
	} {
		v.get(valuePath(key), 200, `"rows":`+rows)
	}
	v.get(valuePath("a*\xff\n"), 200, `"text":"\"line\\x00\""`, `"ttl":"`)
	if page := v.get("/console/keys?prefix=a*", 200, `"name":"\"a*\\xff\\n\""`, `"type":"string"`); strings.Contains(page, `"ah"`) {
		t.Errorf("a prefix is taken as a pattern: %s", page)
	}
	v.get("/console/keys?db=1", 200, `"keys":[]`)
	v.get("/console/lookup?key=foo&mode=recursive", 200, `"slot":12182`, `"mode":"recursive"`)
	v.get("/console/routes", 200, `"fingers"`)
	v.get("/console/routes?node=x", 404, "no member")
	v.get("/console/slowlog", 200, "[")
	v.get("/console/keyspaces", 200, "[]")
	v.get(valuePath("none"), 404, "does not exist")
	for _, path := range []string{"keys?db=x", "keys?db=200", "lookup?db=16", "keys?cursor=x", "keys?prefix=%", "value?id=*", "lookup?mode=x"} {
		v.get("/console/"+path, 400, `"error"`)
	}

	for i := range 300 {
		c.must("+OK", "SET", fmt.Sprint("p:", i), "v")
	}
	seen, pages := map[string]bool{}, 0
	for cursor := ""; cursor != "0"; pages++ {
		var page struct {
			Keys   []struct{ Name, Type string }
			Cursor string
		}
		if err := json.Unmarshal([]byte(v.get("/console/keys?prefix=p:&cursor="+cursor, 200)), &page); err != nil {
			t.Fatal(err)
		}
		for _, k := range page.Keys {
			seen[k.Name+" "+k.Type] = true
		}
		cursor = page.Cursor
	}
	if len(seen) != 300 || !seen["p:299 string"] || pages < 2 {
		t.Errorf("%d pages have %d of 300 keys", pages, len(seen))
	}

	events, rest := v.firstBeat()
	for name, want := range map[string]string{"members": m.addr, "positions": m.node.self.Short(), "tablets": `"slots":[0,`, "warnings": "[]", "refused": "{}"} {
		if !strings.Contains(events[name], want) {
			t.Errorf("the event %s lacks %s: %s", name, want, events[name])
		}
	}
	m.stop()
	_, _ = io.Copy(io.Discard, rest) // an open page must not keep the node from stopping
}

// A visitor reaches every element of a collection, sees the groups of a stream, and finds keys by a pattern.
func TestConsolePagesThroughValues(t *testing.T) {
	t.Parallel()
	m, v := startConsole(t)
	c := m.client()
	c.must(":1", "EVAL", `for i = 1, 300 do
		redis.call('rpush', 'list', i) redis.call('sadd', 'set', 'e' .. i) redis.call('hset', 'hash', i, i)
		redis.call('zadd', 'zset', i, i) redis.call('xadd', 'stream', i .. '-1', 'f', i)
	end
	redis.call('xgroup', 'create', 'stream', 'workers', 0)
	redis.call('xreadgroup', 'group', 'workers', 'c', 'count', 7, 'streams', 'stream', '>')
	return 1`, "0")
	for _, key := range []string{"list", "set", "hash", "zset", "stream"} {
		var page struct {
			Rows [][]string
			Next string
		}
		seen, rows, pages := map[string]bool{}, 0, 0
		for ; pages == 0 || page.Next != "" && pages < 10; pages++ {
			if err := json.Unmarshal([]byte(v.get(valuePath(key)+"&from="+page.Next, 200)), &page); err != nil {
				t.Fatal(err)
			}
			for _, row := range page.Rows {
				if key != "stream" || len(row) == 1 {
					seen[row[0]] = true
					rows++
				}
			}
		}
		if len(seen) != 300 || rows != 300 || pages < 2 || pages > 4 {
			t.Errorf("%d pages of the %s have %d rows with %d of 300 elements", pages, key, rows, len(seen))
		}
	}
	v.get(valuePath("stream"), 200, `"groups":[{"name":"workers","consumers":1,"pending":7,"delivered":"7-1","lag":293}]`)
	v.get(valuePath("stream")+"&from=x", 400, `"error"`)
	if page := v.get("/console/keys?match=*s?t", 200, `"name":"set"`, `"name":"zset"`); strings.Contains(page, `"list"`) {
		t.Errorf("the pattern finds other keys: %s", page)
	}
}

// A page must open a document of any width, and find a member that it does not list.
func TestConsoleShowsDocumentsAndFilters(t *testing.T) {
	t.Parallel()
	m, v := startConsole(t)
	c := m.client()
	var members []string
	for i := range 6000 {
		members = append(members, fmt.Sprintf(`"m%d":%d`, i, i))
	}
	c.must("+OK", "JSON.SET", "doc", "$", fmt.Sprintf(`{"wide":{%s},"some":{%s},"list":[7,8]}`, strings.Join(members, ","), strings.Join(members[:150], ",")))
	at := func(name string) string { return valuePath("doc") + "&path=" + url.QueryEscape(`$["`+name+`"]`) }
	v.get(at("wide"), 200, `"length":6000`, `"nodes":[]`)
	v.get(at("wide")+"&child=m5999", 200, `"text":"5999"`)
	v.get(at("wide")+"&child="+url.QueryEscape(`m1","m2`), 200, `"nodes":[]`)
	v.get(at("list")+"&child=1", 200, `"text":"8"`)
	if page := v.get(at("some"), 200, `"length":150`); strings.Count(page, `"bytes"`) != 100 {
		t.Errorf("the page lists %d of 150 members, want 100", strings.Count(page, `"bytes"`))
	}
	c.must("+OK", "BF.RESERVE", "seen", "0.01", "1000")
	c.must(":1", "BF.ADD", "seen", "x")
	v.get(valuePath("seen"), 200, `["Capacity","1000"]`, `["Number of items inserted","1"]`)
}

// The second node has no --http-addr, and only that node has a client.
func TestConsoleShowsOtherNodes(t *testing.T) {
	t.Parallel()
	first, v := startConsole(t)
	second := newMachine(t)
	second.start("--join", first.peer)
	first.healthy(2)
	id := second.node.self.Short()
	positions, err := consoleNode{&backend{first.node}}.Positions(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the routes of the second node", func() error {
		res := v.send("GET", "/console/routes?node="+id, "")
		defer res.Body.Close()
		var routes []web.Route
		err := json.NewDecoder(res.Body).Decode(&routes)
		isWrong := func(r web.Route) bool { return len(r.Successors) == 0 || !slices.Contains(positions[id], r.At) }
		if err != nil || len(routes) != len(positions[id]) || slices.ContainsFunc(routes, isWrong) {
			return fmt.Errorf("the routes are %v: %v", routes, err)
		}
		return nil
	})

	c, stream := second.client(), bufio.NewScanner(v.send("GET", "/console/stream", "").Body)
	errorsOfBoth := regexp.MustCompile(`"nodes":2,"ops":[\d.]+,"errors":(0\.|[1-9])`)
	for !errorsOfBoth.MatchString(stream.Text()) {
		c.must("-ERR syntax error", "SET", "k", "v", "nonsense")
		if !stream.Scan() {
			t.Fatalf("the charts lack the errors of the second node: %v", stream.Err())
		}
	}

	second.stop()
	v.get("/console/routes?node="+id, 503, "node "+id)
}

// interrupted is a context that calls a function when a login first waits.
type interrupted struct {
	context.Context
	call func()
}

// Done implements context.Context.
func (i interrupted) Done() <-chan struct{} {
	i.call()
	return i.Context.Done()
}

func TestChangeOfAUserEndsALoginUnderWay(t *testing.T) {
	t.Parallel()
	m, _ := startConsole(t)
	c := m.client()
	c.must("+OK", "ACL", "SETUSER", "app", "on", ">pw")
	ctx := interrupted{t.Context(), sync.OnceFunc(func() { c.must("+OK", "ACL", "SETUSER", "app", "+get") })}
	v := m.node.server.Load().VisitAs(ctx, "app", "pw", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if v == nil || !v.Outdated() {
		t.Errorf("the visitor is %+v, want an outdated one", v)
	}
}

func TestConsoleHasTheRightsOfItsUser(t *testing.T) {
	t.Parallel()
	m, v := startConsole(t, "--password", "secret")
	c := m.client()
	c.must("+OK", "AUTH", "secret")
	c.must("+OK", "MSET", "app:1", "mine", "k", "theirs")
	c.must("+OK", "ACL", "SETUSER", "app", "on", ">pw", "~app:*", "+@read")
	refusedAll := func() {
		t.Helper()
		for _, path := range dataRoutes {
			v.get(path, 401)
		}
	}
	refusedAll()
	v.login("default", "wrong", 401)
	v.host = "proxy.example" // with a password, any name will do
	v.login("app", "pw", 200)
	if page := v.get("/console/keys", 200, "app:1"); strings.Contains(page, `"k"`) {
		t.Errorf("the list has a key of others: %s", page)
	}
	v.get(valuePath("app:1"), 200, "mine")
	v.get(valuePath("app:1")+"&db=3", 403, "'select'")
	for _, path := range []string{valuePath("k"), "/console/slowlog", "/console/keyspaces", "/console/notable", "/console/routes", "/console/clients", "/console/figures"} {
		v.get(path, 403, "NOPERM")
	}
	events, rest := v.firstBeat()
	if events["health"]+events["members"]+events["tablets"]+events["changes"] != "" || !strings.Contains(events["refused"], "quord.status") {
		t.Errorf("a user who only reads keys gets %v", events)
	}
	c.must("+OK", "ACL", "SETUSER", "app", "resetpass", ">new")
	if last, err := io.ReadAll(rest); err != nil || !strings.HasSuffix(string(last), "event: ended\ndata: true\n\n") {
		t.Errorf("after a new password the stream has %q: %v", last, err)
	}
	v.get("/console/session", 200, `"ended":"the user app was changed or deleted"`)
	refusedAll()

	v.login("default", "secret", 200)
	v.get(valuePath("k"), 200, "theirs")
	v.send("POST", "/console/logout", "")
	refusedAll()
}

// The hot keys and the largest collection have names, which are secret to users without the right to these keys.
func TestConsoleNamesOnlyReadableKeys(t *testing.T) {
	t.Parallel()
	m, v := startConsole(t, "--password", "secret")
	c := m.client()
	c.must("+OK", "AUTH", "secret")
	c.must("+OK", "ACL", "SETUSER", "app", "on", ">pw", "~app:*", "+@read", "+quord.status")
	c.must(":200", append([]string{"RPUSH", "theirs-list"}, strings.Fields(strings.Repeat("element ", 200))...)...)
	v.login("default", "secret", 200)
	eventually(t, "the hot keys and the largest collection", func() error {
		for range 200 {
			c.must(":0", "EXISTS", "theirs-hot", "app:\n")
		}
		page := v.get("/console/notable", 200)
		for _, want := range []string{`"name":"theirs-hot"`, `"name":"\"app:\\n\""`, `"key":"theirs-list"`} {
			if !strings.Contains(page, want) {
				return fmt.Errorf("%s lacks %s", page, want)
			}
		}
		return nil
	})
	v.login("app", "pw", 200)
	events, _ := v.firstBeat()
	if pages := v.get("/console/notable", 200, `"largest":null`) + events["health"]; strings.Contains(pages, "theirs") || events["health"] == "" {
		t.Errorf("a user with the right to app:* sees %s", pages)
	}
}

func TestConsoleWithoutPasswordRefusesForeignPages(t *testing.T) {
	t.Parallel()
	_, v := startConsole(t, "--tls-name", "db.example")
	for _, v.host = range []string{"localhost:1", "DB.example.", "[::1]:7379", "127.0.0.1"} {
		v.get("/console/keys", 200)
	}
	for _, v.host = range []string{"other.example", "localhost.other.example:7379", "127.0.0.1.other.example"} {
		for _, path := range append(dataRoutes, "/console/session") {
			v.get(path, 403, "--tls-name")
		}
		v.login("default", "any password", 403)
		v.get("/healthz", 200)
	}
	v.host = ""
	for _, v.header = range []http.Header{{"Sec-Fetch-Site": {"same-site"}}, {"Origin": {"http://other.example"}}} {
		v.get("/console/keys", 403, "own pages")
		v.login("default", "", 403)
	}
}
