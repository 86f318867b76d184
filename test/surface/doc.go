// Package surface holds Quord to its promise that programs keep working: testdata/surface.txt lists what users can rely on,
// and the list only grows.
//
// Each line has a kind and a name:
//
//	verb quord token new                 from --help
//	flag quord token new --ttl           from --help
//	variable QUORD_PEER_ADDR             from --help: the flags of `quord serve`, and the text
//	json quord status .nodes.up          from the output of --json; the fields that every run shows
//	field up                             from the source; all fields of JSON output, also those of rare cases
//	member NodeCounts up                 from the source: the same with their types, which are not renamed
//	command config|get                   from a running node
//	parameter maxmemory                  from a running node (CONFIG GET)
//	go Config.Dir string                 from the source: the API of the root package, with its types
//	route GET /readyz                    from the source
//	metric quord_keys                    from the source
//	exposed quord_keys                   from /metrics of a running node
//	label quord_build_info commit        from /metrics of a running node
package surface
