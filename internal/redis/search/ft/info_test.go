package ft

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/resp"
)

func (c *cluster) info(resp3 bool) resp.Value {
	c.t.Helper()
	r, err := c.result("FT.INFO idx", testRoom)
	if err != nil {
		c.t.Fatal(err)
	}
	return decode(c.t, r.Append(nil, resp3), resp3)
}

// node-redis 4 would read other figures, and RedisVL would rebuild another schema.
func TestInfoHasThePositionsThatClientsRead(t *testing.T) {
	const definition = "ON JSON PREFIX 2 j: k: SCORE 0.5 STOPWORDS 1 one NOHL SCHEMA $.name AS name TEXT WEIGHT 2 NOSTEM SORTABLE " +
		"$.tags TAG CASESENSITIVE $.t TAG SEPARATOR ; INDEXEMPTY $.at GEO NOINDEX " +
		"$.v AS v VECTOR HNSW 8 TYPE FLOAT16 DIM 3 DISTANCE_METRIC COSINE M 40 INDEXMISSING"
	c := newCluster(t, 3, definition, append(jsonDocuments, `JSON.SET k:2 $ {"name":2}`, `JSON.SET k:1 $ {"v":[]}`)...)
	info := c.info(false)
	for position, want := range map[int]string{
		1: "index_name idx",
		3: "index_options [NOHL]",
		5: "index_definition [key_type JSON prefixes [j: k:] default_score 0.5 default_language english]",
		7: "attributes [[identifier $.name attribute name type TEXT WEIGHT 2 SORTABLE UNF NOSTEM] " +
			"[identifier $.tags attribute $.tags type TAG SEPARATOR  CASESENSITIVE] [identifier $.t attribute $.t type TAG SEPARATOR ; INDEXEMPTY] " +
			"[identifier $.at attribute $.at type GEO NOINDEX] [identifier $.v attribute v type VECTOR algorithm HNSW data_type FLOAT16 dim :3 " +
			"distance_metric COSINE M :40 ef_construction :200 ef_runtime :10 epsilon 0.01 INDEXMISSING]]",
		9:  "num_docs :2",
		39: "hash_indexing_failures :2",
		41: "indexing :0",
		43: "percent_indexed 1",
		45: "gc_stats [bytes_collected 0 total_ms_run 0 total_cycles 0 average_cycle_time_ms 0 last_run_time_ms 0 gc_numeric_trees_missed 0 " +
			"gc_blocks_denied 0]",
		47: "cursor_stats [global_idle :0 global_total :0 index_capacity :0 index_total :0]",
		49: "stopwords_list [one]",
		len(info.Elems) - 1: "Index Errors [indexing failures :2 last indexing error Field `v`: invalid vector length: expected 3, got 0 " +
			"last indexing error key k:1 background indexing status OK]",
	} {
		if got := show(info.Elems[position-1]) + " " + show(info.Elems[position]); got != want {
			t.Errorf("element %d:\ngot  %s\nwant %s", position, got, want)
		}
	}
	if memory, _ := info.Lookup("total_index_memory_sz_mb"); !strings.HasPrefix(show(memory), "0.0") {
		t.Errorf("the index has %s MiB", show(memory))
	}
	const want = "{identifier $.name attribute name type TEXT WEIGHT ,2 flags [SORTABLE UNF NOSTEM]}"
	if info := c.info(true); info.Kind != '%' || show(info.Elems[7].Elems[0]) != want {
		t.Errorf("in RESP3: got %s, want a map with %s", show(info), want)
	}
}

// LangChain numbers new keys by num_docs, so a wrong count would overwrite documents. That also holds if the index does not fit into memory.
func TestInfoCountsExactly(t *testing.T) {
	c := newCluster(t, 1, shopDefinition, shop...)
	for i := range 2*walkKeys + 10 {
		c.write(fmt.Sprintf("HSET p:many:%d cost 1", i))
	}
	for _, write := range []string{"PEXPIREAT p:1 10", "PEXPIREAT other 15", "HPEXPIREAT p:4 20 FIELDS 1 name", "HPEXPIREAT p:5 30 FIELDS 1 cost"} {
		c.write(write)
	}
	for now, want := range map[int64]string{9: "526 1 p:5 []", 19: "525 1 p:5 [p:1 10]", 20: "524 1 p:5 [p:4 20]", 30: "525 0 N/A [p:5 30]"} {
		for _, c.unfit = range []bool{false, true} {
			c.setTime(now)
			info, v := c.info(false).Elems, c.tablets[0]
			got := fmt.Sprintf("%s %s %s %v", info[9].Text, info[39].Text, info[len(info)-1].Elems[5].Text, v.expired)
			if got != want || len(v.touched) > 0 {
				t.Errorf("at %d, unfit %v: got %s, want %s; %d keys are touched", now, c.unfit, got, want, len(v.touched))
			}
		}
	}
}
