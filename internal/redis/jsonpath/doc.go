// Package jsonpath compiles the paths of the JSON commands, and finds their matches in a document.
//
// A path that is "$", or begins with "$.", "$[", or "$" and a tab or a line break, is a JSONPath. Any other is a legacy path, such as ".a[0]" or "a.b". Both have
// one syntax, and commands answer them in different shapes.
//
//	path       $ segments
//	segment    .name  .*  [selectors]  .[selectors]  and the same after .. for all descendants
//	selector   'name'  "name"  *  index  start:end:step  ?test       several are separated by commas
//	test       test || test   test && test   !test   (test)   operand   operand OP operand   match(a, b)   search(a, b)
//	OP         ==  !=  <  <=  >  >=  =~
//	operand    @ segments   $ segments   a string, a number, true, false, null   length(operand)  count(operand)  value(operand)
//
// This is the union of the paths of Redis 8.8 and of RFC 9535. As in the grammar of RedisJSON, ! takes any test, also a comparison, and a
// function takes any operand and may be a test by itself. Where results differ, Redis decides:
//
//   - A name after a dot may begin with a digit, and may have the characters - ` ~ + # % $ ^ / and :.
//   - A negative index before the beginning of an array selects its first element.
//   - A comparison holds if it does for any pair of values of its operands. So two absent values are not equal. != negates ==.
//   - false is less than true. Arrays and objects have no order, so <= never holds for them.
//   - Regular expressions are those of package regex. An invalid one matches nothing.
//
// Matches come in the order of the selectors and of the document, and may repeat. Every step is counted by the document's Meter.
//
// The package is pure. A Path is never modified, so goroutines may share it.
package jsonpath
