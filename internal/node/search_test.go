package node

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/serving/indexing"
)

func scrape(cfg httpd.Config) string {
	page := httptest.NewRecorder()
	httpd.Handler(cfg).ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	return page.Body.String()
}

// lacks returns an error unless a text has all of some parts.
func lacks(text string, parts ...string) error {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return fmt.Errorf("%q is missing in:\n%s", part, text)
		}
	}
	return nil
}

// Many indexes do not flood Prometheus, the sums stay right, and no name spoils the page.
func TestMetricsOfManyIndexes(t *testing.T) {
	r := indexing.Report{Bytes: 5, Limit: 9, Indexes: []indexing.IndexReport{
		{Name: "\"ä\xff", Documents: 7, Failures: 2, Bytes: 5, Replicas: 5, Building: 1, Built: 1.5, UnfitLeaders: 1, UnfitFollowers: 2},
	}}
	for i := range 1023 {
		r.Indexes = append(r.Indexes, indexing.IndexReport{Name: fmt.Sprintf("i%04d", i), Documents: 1, Replicas: 1, Built: 1})
	}
	page := scrape(httpd.Config{Sources: []httpd.Source{func(e httpd.Emitter) { shardMetrics(e, r) }}})
	const odd = `{index="\\\"ä\\xff"} `
	if err := lacks(page, "quord_search_memory_bytes 5\n", "quord_search_memory_limit_bytes 9\n", "quord_search_indexes 1024\n",
		"quord_search_shards_building 1\n", `quord_search_shards_unfit{role="leader"} 1`, `quord_search_shards_unfit{role="follower"} 2`,
		"quord_index_documents"+odd+"7\n", "quord_index_failures"+odd+"2\n", "quord_index_memory_bytes"+odd+"5\n",
		"quord_index_built_ratio"+odd+"0.75\n", "quord_index_shards_unfit"+odd+"3\n", `quord_index_documents{index=""} 924`); err != nil {
		t.Error(err)
	}
	if n := strings.Count(page, "\nquord_index_documents{"); n != namedIndexes+1 {
		t.Errorf("%d series", n)
	}
}

// --search-memory reaches the shards, and their figures reach INFO, the metrics, the console and the collector.
func TestOperatorsSeeAnIndex(t *testing.T) {
	t.Parallel()
	m, v := startConsole(t, "--search-memory", "20MiB")
	c := m.client()
	c.must("+OK", "FT.CREATE", "<i>\n", "SCHEMA", "n", "NUMERIC", "v", "TAG")
	for i := range 40 { // two megabytes of different tags
		var tags []string
		for j := range 50 {
			tags = append(tags, fmt.Sprintf("%01000d", 50*i+j))
		}
		c.must(":2", "HSET", fmt.Sprint("k", i), "n", "1", "v", strings.Join(tags, ","))
	}
	c.must(":1", "HSET", "bad", "n", "no number")
	if _, err := m.client().do("FT.AGGREGATE", "<i>\n", "*", "LOAD", "1", "@n", "WITHCURSOR", "COUNT", "1"); err != nil {
		t.Fatal(err)
	}
	info, _ := c.do("INFO", "modules")
	for _, err := range []error{
		lacks(info, "search_number_of_indexes:1\r", "search_total_num_docs_in_indexes:40\r", "search_memory_limit:20971520\r", "search_cursors_user_active:1\r"),
		lacks(scrape(m.node.consoleConfig()), `quord_index_documents{index="<i>\\n"} 40`, "quord_search_cursors 1\n"),
	} {
		if err != nil {
			t.Error(err)
		}
	}
	v.get("/console/notable", 200, `"name":"\"\u003ci\u003e\\n\"","documents":40,"failures":1,"counted_percent":100`)
	if used, told := (&backend{m.node}).Shards().Bytes, m.node.SearchBytes(); told == 0 || max(used-told, told-used) > 1<<20 {
		t.Errorf("the shards take %d bytes, and the collector allows for %d", used, told)
	}
}

// A search would leave out a large document, or one that is too large for the memory would end all searches.
func TestLargeDocumentsAreIndexedOrCounted(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.start("--init", "--search-memory", "24MiB")
	m.healthy(1)
	text := strings.Repeat("the quiet harbours of northern countries ", 128<<10) + "lighthouse" // 5.4 MB
	var distinct strings.Builder
	for i := 0; distinct.Len() < len(text); i++ {
		fmt.Fprintf(&distinct, "%x ", i)
	}
	c, searcher := m.client(), dialConsole(t, m.addr)
	c.must("+OK", "FT.CREATE", "hashes", "SCHEMA", "t", "TEXT")
	c.must("+OK", "FT.CREATE", "json", "ON", "JSON", "SCHEMA", "$.t", "AS", "t", "TEXT")
	c.must(":1", "HSET", "large", "t", text)
	c.must(":1", "HSET", "small", "t", "a lighthouse")
	c.must(":1", "HSET", "wordy", "t", distinct.String())
	c.must("+OK", "JSON.SET", "book", "$", `{"t":"`+text+`"}`)
	// Under the race detector, these documents may take longer than a search waits for them. The first result must have them.
	for _, search := range [][2]string{
		{"FT.SEARCH hashes lighthouse NOCONTENT SORTBY t", "[2 small large]"},
		{"FT.SEARCH json lighthouse NOCONTENT", "[1 book]"},
	} {
		eventually(t, "the search has a result", func() error {
			got := shown(searcher.do(search[0]).String())
			if strings.HasPrefix(got, "TRYAGAIN") {
				return fmt.Errorf("%s: %s", search[0], got)
			}
			if got != search[1] {
				t.Errorf("%s: %.500s, want %s", search[0], got, search[1])
			}
			return nil
		})
	}
	searcher.story(`FT.INFO hashes => ...num_docs 2 ...hash_indexing_failures 1 ...more than --search-memory...wordy...`)
	eventually(t, "the status counts the document", func() error {
		var s admin.Search
		if (&backend{node: m.node}).ListIndexes(t.Context(), &s); len(s.Indexes) != 2 || s.Indexes[0].Failures != 1 {
			return fmt.Errorf("the indexes are %+v", s.Indexes)
		}
		return nil
	})
	searcher.story(`
		FT.DROPINDEX hashes DD => OK
		FT.DROPINDEX json DD => OK
		KEYS * => [wordy]`)
}

// A large document that fits only without the others would end all searches, whether it is indexed before or after them.
func TestALargeDocumentMakesRoomForTheOthers(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.start("--init", "--search-memory", "8MiB")
	m.healthy(1)
	var words int
	text := func(size int) string { // its words are in no other text
		b := []byte("lighthouse")
		for ; len(b) < size; words++ {
			b = fmt.Appendf(b, " w%x", words)
		}
		return string(b)
	}
	large := func(distinct int) string { return text(distinct) + strings.Repeat(" ", 4<<20) }
	c, searcher := m.client(), dialConsole(t, m.addr)
	c.must("+OK", "FT.CREATE", "pages", "PREFIX", "1", "page:", "SCHEMA", "t", "TEXT")
	c.must("+OK", "FT.CREATE", "books", "PREFIX", "1", "book:", "SCHEMA", "t", "TEXT")
	c.must(":1", "HSET", "book:1", "t", large(400<<10))
	searcher.story(`FT.SEARCH books lighthouse NOCONTENT => [1 book:1]`)
	pages := 0
	for ; !t.Failed() && !strings.Contains(shown(searcher.do("FT.INFO books").String()), "hash_indexing_failures 1"); pages++ {
		c.must(":1", "HSET", fmt.Sprint("page:", pages), "t", text(50<<10))
		searcher.story(fmt.Sprintf("FT.SEARCH pages lighthouse LIMIT 0 0 => [%d]", pages+1))
	}
	c.must(":1", "HSET", "page:large", "t", large(600<<10))
	eventually(t, "the second large document is counted", func() error {
		if info := shown(searcher.do("FT.INFO pages").String()); !strings.Contains(info, "above 4 MiB") {
			return fmt.Errorf("FT.INFO says %s", info)
		}
		return nil
	})
	searcher.story(fmt.Sprintf(`
		FT.SEARCH pages lighthouse LIMIT 0 0 => [%d]
		FT.SEARCH books lighthouse LIMIT 0 0 => [0]`, pages))
}
