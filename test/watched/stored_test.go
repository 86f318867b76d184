//go:build soak

package watched

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// shop is a cluster with a password, and a browser that has logged in.
type shop struct {
	*browser
	node *cluster.Node
}

// send executes a command on a connection of its own.
func (s shop) send(database int, args ...any) any {
	s.t.Helper()
	client := redis.NewClient(&redis.Options{Addr: s.node.Addr, Password: password, DB: database, ReadTimeout: stepTimeout})
	defer client.Close()
	reply, err := client.Do(s.ctx, args...).Result()
	must(s.t, err)
	return reply
}

func (s shop) evaluate(expression string) string {
	s.t.Helper()
	text, err := chromedp.Run(s.ctx, chromedp.Evaluate[string]("String("+expression+")"))
	must(s.t, err)
	return text
}

// list shows the keys of a database.
func (s shop) list(database int, search string) {
	s.t.Helper()
	s.press("#search [name=db]", fmt.Sprint(database, "\t"))
	s.press("#search [name=prefix]", search+"\r")
}

// reload loads the page again, and waits until the old one has gone.
func (s shop) reload() {
	s.t.Helper()
	s.evaluate("(window.isOld = true, location.reload())")
	s.await("window.isOld", "undefined")
}

// A visitor reaches every byte, is never misled about a value or its database, and finds the client that causes the work.
func TestConsoleShowsWhatIsStored(t *testing.T) {
	ctx, c := newCluster(t, cluster.Config{Nodes: 2, Replicas: 1, Tablets: 4, Password: password})
	s := shop{newBrowser(ctx, t), c.Nodes[0]}
	s.do(chromedp.Navigate("http://" + s.node.HTTPAddr + "/#data"))
	s.press("#login [name=password]", password+"\r")
	s.sees("#page", "^Page 1")
	for _, story := range []struct {
		name string
		tell func(shop)
	}{
		{"long string", longString},
		{"long field", longField},
		{"long document", longDocument},
		{"wide entry", wideEntry},
		{"large elements", largeElements},
		{"bytes", differentBytes},
		{"scripts", otherScripts},
		{"address", address},
		{"pattern", pattern},
		{"lookup", lookupInDatabase},
		{"short connections", shortConnections},
		{"viewer", viewer},
	} {
		t.Run(story.name, func(own *testing.T) {
			s.t = own
			defer func() { s.t = t }()
			s.evaluate(`location.hash = "data?db=0"`)
			s.sees("#value", "Choose a key")
			story.tell(s)
		})
	}
}

func longString(s shop) {
	var text strings.Builder
	for i := range 100_000 {
		fmt.Fprintf(&text, "%09d,", i)
	}
	s.send(0, "SET", "report", text.String())
	s.choose("report")
	var seen string
	for len(seen) < text.Len() {
		s.sees("#value [role=status]", "^Bytes "+thousands(len(seen))+" to [\\d,]+ of 1,000,000$")
		seen += s.evaluate(`document.querySelector("#value .part code").textContent`)
		s.evaluate(`document.querySelector("#value [data-id=later]").click()`)
	}
	if seen != text.String() {
		s.t.Errorf("the parts have %d bytes, which are not the string", len(seen))
	}
	s.press("#value input", "500000\r")
	s.sees("#value .part", `^… 500,000 bytes before\s+000050000,(?s).*… 434,464 bytes more$`)
	s.inEveryLook("part")
}

func thousands(n int) string {
	if n < 1000 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%d,%03d", n/1000, n%1000)
}

func longField(s shop) {
	s.send(0, "HSET", "profile", "about", strings.Repeat("0123456789", 62)+"the end...", "name", "Ada")
	s.choose("profile")
	s.sees("#value", "… all 630 bytes")
	s.inEveryLook("cut")
	s.press("#value .rest", "\r")
	s.sees("#value .part", `^(0123456789){62}the end\.\.\.$`)
	s.picture("cut-open")
	s.press("#value [data-id=back]", "\r")
	s.sees("#value", `name\s+Ada`)
}

func longDocument(s shop) {
	s.send(0, "JSON.SET", "article", "$", `{"body":"`+strings.Repeat("word ", 4000)+`end"}`)
	s.choose("article")
	s.press("#value .tree .rest", "\r")
	s.sees("#value .part", `^"(word )+end"$`)
	s.press("#value [data-id=back]", "\r")
	s.press(`#value [data-id="text:$"]`, "\r")
	s.sees("#value .part", `^\{"body":"(word )+end"\}$`)
}

func wideEntry(s shop) {
	command := []any{"XADD", "events", "1-1"}
	for i := range 120 {
		command = append(command, fmt.Sprint("field", i+1), i+1)
	}
	s.send(0, command...)
	s.send(0, "XGROUP", "CREATE", "events", "workers", "0")
	s.choose("events")
	s.sees("#value", `(?s)1-1\s+field1\s+1\s.*field120\s+120`)
	s.inEveryLook("entry")
}

func largeElements(s shop) {
	command := []any{"RPUSH", "uploads"}
	for i := range 100 {
		command = append(command, fmt.Sprintf("%03d", i)+strings.Repeat("x", 99_997))
	}
	s.send(0, command...)
	s.choose("uploads")
	s.sees("#value", `(?s)list, 100 elements.*000x.*all 100,000 bytes.*Page 1: 10 elements`)
	s.press("#value [data-id=later]", "\r")
	s.sees("#value", `(?s)010x.*Page 2: 10 elements`)

	// The mean size is small, but the first two elements together exceed the limit of a reply.
	s.send(0, slices.Concat([]any{"RPUSH", "skewed"}, slices.Repeat([]any{"small"}, 3000))...)
	for range 2 {
		s.send(0, "LPUSH", "skewed", strings.Repeat("x", 29_999_997)+"end")
	}
	s.send(0, "CONFIG", "SET", "command-memory-limit", "8mb")
	s.choose("skewed")
	s.sees("#value", `(?s)all 30,000,000 bytes.*Page 1: 1 element`)
	s.press("#value .rest", "\r")
	s.press("#value input", "29999995\r")
	s.sees("#value .part code", "^xxend$")
}

// shownAs stores elements, and returns their texts on the page.
func (s shop) shownAs(key string, elements ...any) []string {
	s.t.Helper()
	s.send(0, append([]any{"RPUSH", key}, elements...)...)
	s.choose(key)
	s.sees("#value", "^"+key)
	s.picture(key)
	return strings.Split(s.evaluate(`[...document.querySelectorAll("#value td")].map(e => e.innerText).join("\n")`), "\n")
}

func differentBytes(s shop) {
	got := s.shownAs("bytes", "a\x00b", `a\x00b`, `"a\x00b"`, "ab", "ab ", "a\u200cb", "a\u202eb", "", markup)
	if want := []string{`"a\x00b"`, `a\x00b`, `"\"a\\x00b\""`, "ab", `"ab "`, `"a\u200cb"`, `"a\u202eb"`, `""`, markup}; !slices.Equal(got, want) {
		s.t.Errorf("the page has %q, want %q", got, want)
	}
}

func otherScripts(s shop) {
	want := []string{"می\u200cخواهم", "山田\u3000太郎", "👨\u200d👩\u200d👧"}
	if got := s.shownAs("greetings", want[0], want[1], want[2]); !slices.Equal(got, want) {
		s.t.Errorf("the page has %+q, want %+q", got, want)
	}
}

func address(s shop) {
	s.send(0, "MSET", "cart:1", "in zero", "cart:zero", "v")
	s.send(3, "SET", "cart:1", "in three", "EX", 86400)
	s.send(3, "SET", "other", "v")
	s.list(3, "cart:")
	s.choose("cart:1")
	inThree := func() {
		s.t.Helper()
		s.sees("#value", `(?s)^cart:1\s+string, 8 bytes, in database 3; it expires in 86\d{3}\.\d{3} s.*in three`)
		s.sees("#keys tbody", `^\s*cart:1\s+string\s+\d+ B\s+in 24 h\s+\w+\s*$`)
		s.await(`[...new FormData(document.querySelector("#search")).values()]`, "^cart:1,3$")
	}
	inThree()
	s.inEveryLook("address")
	s.open("ring")
	s.evaluate("history.back()")
	inThree()
	s.evaluate(`location.href = "/healthz"`)
	s.await("location.pathname + document.readyState", "^/healthzcomplete$")
	s.evaluate("history.back()")
	inThree()
	s.reload()
	inThree()
	s.open("ring")
	s.open("data")
	inThree()

	s.press("#search [name=db]", "0\t")
	s.sees("#keys", `cart:1\s+string\s+\d+ B\s+never`)
	s.sees("#value", "^Choose a key")
	s.evaluate("history.back()")
	inThree()
	s.checkComplaints(`404 .*/favicon.ico`)
}

func pattern(s shop) {
	s.send(0, "MSET", "user:1", "v", "user:2", "v", "user:3", "v", "user:12", "v", "user:[12]", "v")
	const names = `[...document.querySelectorAll("#keys code")].map(e => e.innerText).join(" ")`
	s.list(0, "user:[12]")
	s.await(names, "^user:1 user:2$")
	s.list(0, `user:\[*`)
	s.await(names, `^user:\[12\]$`)
}

func lookupInDatabase(s shop) {
	s.send(0, "QUORD.KEYSPACE", "SET", "DB", 3, "TOGETHER")
	s.open("ring")
	slots := map[any]bool{}
	for _, database := range []int{0, 3} {
		want := s.send(database, "QUORD.LOOKUP", "cart:1").(map[any]any)
		slots[want["slot"]] = true
		s.press("#lookup [name=db]", fmt.Sprint(database))
		s.press("#lookup [name=key]", "cart:1\r")
		s.sees("#hops", fmt.Sprintf(`(?s)cart:1 of database %d has slot %d, in tablet %d\..*Leader: \s*%.8s`,
			database, want["slot"], want["tablet"], want["leader"].(map[any]any)["id"]))
	}
	if len(slots) != 2 {
		s.t.Errorf("both databases have the key in the slots %v", slots)
	}
	s.inEveryLook("lookup")
}

// shortConnections begins after the card has been drawn, and presses no button.
func shortConnections(s shop) {
	s.open("activity")
	s.sees("#costliest", "^No client is active") // the earlier stories have cost more than this one
	s.send(0, "ACL", "SETUSER", "php", "on", ">secret", "~*", "+@all")
	for i := range 20 {
		client := redis.NewClient(&redis.Options{Addr: s.node.Addr, Username: "php", Password: "secret", ReadTimeout: stepTimeout})
		must(s.t, client.Eval(s.ctx, "for i = 1, 1e6 do end return 1", []string{fmt.Sprint("page:", i)}).Err())
		must(s.t, client.Close())
	}
	s.sees("#costliest tbody", `^\s*php\s+127\.0\.0\.1\s+go-redis.*\s+0\s+\d+\s+[\d.]+ (Ki)?B\s+[\d.]+ m?s`)
	s.sees("#users tbody", `^\s*php\s+0\s+\d+\s+[\d.]+ (Ki)?B\s+[\d.]+ %`)
	s.inEveryLook("costliest")
}

// viewer is the user of the manual.
func viewer(s shop) {
	page, err := os.ReadFile("../../doc/monitoring.md")
	must(s.t, err)
	var command []any
	for word := range strings.FieldsSeq(regexp.MustCompile(`ACL SETUSER viewer .*`).FindString(string(page))) {
		command = append(command, word)
	}
	s.send(0, command...)
	s.send(3, "SET", "seen", "by the viewer")
	s.press("#account", "\r")
	s.press("#login [name=user]", "viewer")
	s.press("#login [name=password]", "secret\r")
	s.sees("#who", "viewer")
	s.list(3, "seen")
	s.choose("seen")
	s.sees("#value", "by the viewer")
	s.checkComplaints(`403 .*/console/keyspaces`)

	s.evaluate(`new MutationObserver(() => sessionStorage.lost ||= lost.innerText).observe(lost, { childList: true })`)
	s.send(0, "ACL", "SETUSER", "viewer", ">another")
	s.sees("#ended", "^Your login has ended, because the user viewer was changed or deleted")
	s.await("sessionStorage.lost", "^undefined$")
	s.inEveryLook("ended")
	s.press("#login [name=user]", "viewer")
	s.press("#login [name=password]", "another\r")
	s.sees("#value", "by the viewer")
	s.await(`document.querySelector("#ended").hidden`, "true")
	s.checkComplaints(`40[13] .*/console/`)
}
