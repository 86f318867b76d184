// Package query parses the queries of FT.SEARCH and FT.AGGREGATE into trees. A tree is resolved against one index: its parameters are
// replaced, its words are folded and stemmed, and its fields have the right types. So its evaluation cannot fail.
//
//	query       *   expression   and either before =>[KNN k @field $vector tuning... AS name], which attributes may follow
//	expression  expression expression   expression | expression   -expression   ~expression   (expression)   (*)
//	            expression=>{$attribute: value; ...}
//	            word   "a phrase"   word*   *word   *word*   %word%   %%word%%   %%%word%%%
//	            @field:expression   @field|field:expression   ismissing(@field)
//	            @field:{tag | two words | "quoted" | tag* | *tag | *tag*}
//	            @field:[min max]   @field:[value]   @field==value, also with != < <= > >=      ( before a bound excludes it
//	            @field:[longitude latitude radius m|km|mi|ft]   @field:[VECTOR_RANGE radius $vector]
//
// $name may stand for a word, a tag, a number, a unit or the value of an attribute. A backslash makes punctuation or a space part of a
// word. Punctuation that has no meaning separates words. Stop words are dropped together with the operators that apply to them alone.
//
// Parameters, vectors, ismissing, comparisons, [value] and 'single quotes' need dialect 2. Dialects 3 and 4 are parsed like 2. The
// dialects also differ in these rules, which are those of Redis:
//
//	                     dialect 1                              dialect 2
//	x "y" | z            x ("y" | z)                            (x "y") | z
//	-x y     ~x y        -(x y)     ~(x y)                      (-x) y     (~x) y
//	@f:x y   @f:x | y    @f:(x y)   @f:(x | y)                  (@f:x) y   (@f:x) | y
//	an unknown field     matches no word; with a tag or in      is an error
//	                     brackets, the clause is dropped
//	a field's wrong type matches nothing                        is an error
//
// Departs from Redis, mostly where Redis returns an error or finds nothing:
//
//   - Phrases may have stop words and punctuation, tags may have stop words, and one letter is enough before or after a star.
//   - LangChain's syntax is accepted: a field's name with a bare . or -, @field:({a}|{b}), and several clauses before =>[KNN.
//   - A range whose minimum is above its maximum matches nothing. A parameter whose value begins with ( excludes its bound.
//   - The patterns w'...', shapes and $phonetic are refused.
//
// The package is pure. A tree depends on the stemmers and on Unicode's tables, so each node parses the text for itself. Goroutines may
// share a Query after the last filter is added.
package query
