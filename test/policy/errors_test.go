package policy

import (
	"fmt"
	"go/ast"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// An operator looks up the label of quord_refusals_total, and a user the text of TRYAGAIN.
func TestTheManualListsTheRefusals(t *testing.T) {
	var want strings.Builder
	want.WriteString("\n| reason | the tablet refuses, because |\n|---|---|\n")
	for name := range new(request.Refusals).All {
		fmt.Fprintf(&want, "| `%s` | %s |\n", name, request.BusyFor(name).Reason().Text)
	}
	checkGenerated(t, "doc/errors.md", want.String()+"\n")
}

// capitals matches a string literal whose first word could be the code of an error.
var capitals = regexp.MustCompile("^[\"`]-?([A-Z]{3,})[ \"`]")

// noCodes are the words in capitals that begin a literal, but are neither codes nor in the command table. Most are keywords of search.
var noCodes = strings.Fields(`
	ARGV BEGUN BSON CERTIFICATE CMS CPU DEST DIR DURATION EOF FILE GODEBUG HOST HYLL JOINED KMGT LEVEL LUA MIGRATE MODE NULL NUMBER
	PART PCALL POLICY PONG POST PRIVATE REDIS REMOVED RESP SIGTERM TOKEN TOPK URI VALKEY YAML

	ALTER APPLY AVG BATCHES CASESENSITIVE CONTAINS COSINE DIALECT DIM DISJOINT EPSILON FILTER FLAT GEO GEOFILTER GEOSHAPE GROUPBY
	HASH HNSW INDEXEMPTY INDEXMISSING INFIELDS INKEYS INTERSECTS KNN LANGUAGE MAXIDLE MAXTEXTFIELDS MISSING NOFIELDS NOFREQS NOHL
	NOINDEX NOOFFSETS NOSTEM NUMERIC OFFSET PARAMS PHONETIC QUANTILE REDUCE RETURN SCORE SCORER SEPARATOR SKIPINITIALSCAN SLOP
	SORTABLE SORTBY STDDEV STOPWORDS TAG TEMPORARY TEXT TFIDF TOLIST UNF VECTOR WEIGHT WITHIN WITHSUFFIXTRIE
	ALPHA BETA COMBINE CONSTANT GMT RADIUS RANGE WINDOW`)

// A program decides by the code of an error whether to try again, so the manual names every code. A code may reach its
// reply through variables and functions, so every word in capitals that begins a literal counts, unless it is known to be no code.
// The test cannot tell a code from a command of the same name, such as READONLY.
func TestTheManualExplainsEveryErrorCode(t *testing.T) {
	known := slices.Concat(noCodes, regexp.MustCompile(`\w+`).FindAllString(readText(t, "doc/errors.md"), -1))
	for _, s := range command.List() {
		known = appendWords(known, s)
	}
	for _, pkg := range packages(t, "internal/base", "internal/cluster", "internal/core", "internal/front", "internal/node", "internal/redis", "internal/replica", "internal/serving") {
		for name, file := range pkg.files {
			for node := range ast.Preorder(file) {
				literal, ok := node.(*ast.BasicLit)
				if !ok {
					continue
				}
				if word := capitals.FindStringSubmatch(literal.Value); word != nil && !slices.Contains(known, word[1]) {
					t.Errorf("%s: doc/errors.md does not name the error %s. If that is no code, add it to noCodes", name, word[1])
				}
			}
		}
	}
}

// appendWords appends the name of a command, its options, and those of its subcommands.
func appendWords(words []string, s *eval.Spec) []string {
	words = append(words, strings.ToUpper(s.Name))
	for _, sub := range s.Subcommands {
		words = appendWords(words, sub)
	}
	for arguments := slices.Clone(s.Arguments); len(arguments) > 0; arguments = arguments[1:] {
		words = append(words, arguments[0].Token)
		arguments = append(arguments, arguments[0].Arguments...)
	}
	return words
}
