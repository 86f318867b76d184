package ft

import (
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// members collects the members of a map.
type members struct {
	encoded []byte
	count   int
}

// add adds a member. value is already encoded.
func (m *members) add(name string, value []byte) {
	m.encoded = append(resp.AppendSimple(m.encoded, name), value...)
	m.count++
}

func (m *members) text(name, value string) { m.add(name, resp.AppendBulk(nil, value)) }

func (m *members) integer(name string, n int) { m.add(name, resp.AppendInt(nil, int64(n))) }

func (m *members) double(name string, n float64) { m.add(name, resp.AppendDouble(nil, n)) }

func (m *members) mebibytes(name string, bytes int64) { m.double(name, float64(bytes)/(1<<20)) }

// zeros adds figures of Redis that have no meaning here, and that clients read nevertheless.
func (m *members) zeros(names ...string) {
	for _, name := range names {
		m.integer(name, 0)
	}
}

// zeroDoubles is like zeros for the figures that clients take for doubles.
func (m *members) zeroDoubles(names ...string) {
	for _, name := range names {
		m.double(name, 0)
	}
}

func (m *members) append(out []byte) []byte {
	return append(resp.AppendMap(out, m.count), m.encoded...)
}

func appendList(out []byte, texts []string) []byte {
	return appendTexts(resp.AppendArray(out, len(texts)), texts)
}

func appendTexts(out []byte, texts []string) []byte {
	for _, text := range texts {
		out = resp.AppendBulk(out, text)
	}
	return out
}

// flag is an option without a value.
type flag struct {
	name string
	set  bool
}

func setFlags(flags ...flag) (names []string) {
	for _, f := range flags {
		if f.set {
			names = append(names, f.name)
		}
	}
	return names
}

// appendReply appends the reply to FT.INFO. node-redis 4 reads the members up to stopwords_list by their positions in RediSearch 2.4, so
// newer ones follow these. RedisVL and go-redis read the inner lists by position.
func (d *description) appendReply(out []byte, resp3 bool) []byte {
	x := d.index
	var m members
	m.text("index_name", x.Name)
	m.add("index_options", appendList(nil, setFlags(flag{"NOHL", x.NoHighlights}, flag{"MAXTEXTFIELDS", x.MaxTextFields})))
	m.add("index_definition", appendDefinition(nil, x))
	attributes := resp.AppendArray(nil, len(x.Fields))
	for i := range x.Fields {
		attributes = appendAttribute(attributes, &x.Fields[i], resp3)
	}
	m.add("attributes", attributes)
	m.integer("num_docs", d.documents)
	m.integer("max_doc_id", d.documents)
	m.zeros("num_terms", "num_records")
	m.mebibytes("inverted_sz_mb", d.memory.Words)
	m.mebibytes("vector_index_sz_mb", d.memory.Vectors)
	m.zeros("total_inverted_index_blocks")
	m.zeroDoubles("offset_vectors_sz_mb")
	m.mebibytes("doc_table_size_mb", d.memory.Total-d.memory.Words-d.memory.Vectors)
	m.zeroDoubles("sortable_values_size_mb", "key_table_size_mb", "records_per_doc_avg", "bytes_per_record_avg", "offsets_per_term_avg",
		"offset_bits_per_record_avg")
	m.integer("hash_indexing_failures", d.failures)
	m.integer("indexing", 0) // the command has waited for the index
	m.double("percent_indexed", 1)
	var collector, cursors members
	collector.zeroDoubles("bytes_collected", "total_ms_run", "total_cycles", "average_cycle_time_ms", "last_run_time_ms",
		"gc_numeric_trees_missed", "gc_blocks_denied")
	m.add("gc_stats", collector.append(nil))
	cursors.zeros("global_idle", "global_total", "index_capacity", "index_total")
	m.add("cursor_stats", cursors.append(nil))
	if x.StopWords != nil {
		m.add("stopwords_list", appendList(nil, x.StopWords))
	}
	m.mebibytes("total_index_memory_sz_mb", d.memory.Total)
	m.zeroDoubles("tag_overhead_sz_mb", "text_overhead_sz_mb", "geoshapes_sz_mb", "total_indexing_time")
	m.zeros("number_of_uses", "cleaning")
	m.add("Index Errors", d.appendErrors(nil))
	return m.append(out)
}

func (d *description) appendErrors(out []byte) []byte {
	reason, key := "N/A", "N/A"
	if d.failures > 0 {
		reason, key = string(d.reason), string(d.failedKey)
	}
	var m members
	m.integer("indexing failures", d.failures)
	m.text("last indexing error", reason)
	m.text("last indexing error key", key)
	m.text("background indexing status", "OK")
	return m.append(out)
}

func appendDefinition(out []byte, x *schema.Index) []byte {
	var m members
	m.text("key_type", x.On.String())
	m.add("prefixes", appendList(nil, x.Prefixes))
	m.double("default_score", x.Score)
	m.text("default_language", x.Language)
	if x.Filter != nil {
		m.text("filter", x.Filter.Source)
	}
	if x.LanguageField != nil {
		m.text("language_field", x.LanguageField.Path)
	}
	if x.ScoreField != nil {
		m.text("score_field", x.ScoreField.Path)
	}
	return m.append(out)
}

// appendAttribute appends the description of a field. Its flags are a member in RESP3, and follow the members in RESP2.
func appendAttribute(out []byte, f *schema.Field, resp3 bool) []byte {
	var m members
	m.text("identifier", f.Path)
	m.text("attribute", f.Name)
	m.text("type", f.Type.String())
	switch {
	case f.Type == schema.Text:
		m.double("WEIGHT", f.Weight)
	case f.Type == schema.Tag && f.Separator == 0:
		m.text("SEPARATOR", "")
	case f.Type == schema.Tag:
		m.text("SEPARATOR", string([]byte{f.Separator}))
	case f.Type == schema.Vector:
		m.vectorOptions(&f.Vector)
	}
	flags := setFlags(flag{"CASESENSITIVE", f.CaseSensitive}, flag{"SORTABLE", f.Sortable}, flag{"UNF", f.Unnormalized},
		flag{"NOSTEM", f.NoStem}, flag{"NOINDEX", f.NoIndex}, flag{"WITHSUFFIXTRIE", f.WithSuffixTrie}, flag{"INDEXEMPTY", f.IndexEmpty},
		flag{"INDEXMISSING", f.IndexMissing})
	if resp3 {
		m.add("flags", appendList(nil, flags))
		return m.append(out)
	}
	return appendTexts(append(resp.AppendArray(out, 2*m.count+len(flags)), m.encoded...), flags)
}

func (m *members) vectorOptions(v *schema.VectorOptions) {
	m.text("algorithm", v.Algorithm.String())
	m.text("data_type", v.Type.String())
	m.integer("dim", v.Dimensions)
	m.text("distance_metric", v.Metric.String())
	if v.Algorithm == schema.HNSW {
		m.integer("M", v.M)
		m.integer("ef_construction", v.EFConstruction)
		m.integer("ef_runtime", v.EFRuntime)
		m.double("epsilon", v.Epsilon)
	}
	if v.InitialCapacity > 0 {
		m.integer("initial_cap", v.InitialCapacity)
	}
	if v.BlockSize > 0 {
		m.integer("block_size", v.BlockSize)
	}
}
