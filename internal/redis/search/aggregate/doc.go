// Package aggregate parses the steps of FT.AGGREGATE, and runs them on rows: APPLY, FILTER, GROUPBY with REDUCE, SORTBY and LIMIT.
//
// It knows no index, tablet or document. The caller gives the words of the steps to Plan.Add, and the parameters to Plan.Bind. Then it
// collects the properties of Plan.Inputs from the matching documents, and passes these rows to Plan.Run. The text of every error is a
// whole error reply. The package is pure.
//
// # Invariants
//
//   - The same rows in the same order give the same result. Sorts are stable. Groups, and the elements of TOLIST, are in the order of
//     their first appearance.
//   - A result is complete, or Run fails. An expression that reads a missing value is an error, unless exists guards it.
//   - Rows pass through the steps one at a time. Only GROUPBY, SORTBY and the result keep anything. They keep copies, and count these
//     against the room that the caller gives. Nothing is allocated by the numbers of LIMIT or MAX.
//   - All work is counted and bounded. limits.go has the bounds.
//
// # Expressions
//
// An operand is a number, inf, NULL, a string in single or double quotes, @property, $parameter, a call of a function, or an expression
// in parentheses. A backslash takes the punctuation or blank after it literally, in strings and in names. A parameter is a string;
// operators and functions convert it where they need a number. The operators are, from the weakest to the strongest:
//
//	||
//	&&
//	!                       before an operand
//	==  !=  <  <=  >  >=    one needs parentheses to be the operand of another
//	+  -
//	*  /  %
//	^                       from right to left
//	+  -                    before an operand
//
// Arithmetic follows IEEE 754, so a division by zero gives inf or nan. Comparisons and logic give 1 or 0.
//
// # Concurrency
//
// Add and Bind change a Plan. Afterwards any number of goroutines may use it. Values and Tables never change.
package aggregate
