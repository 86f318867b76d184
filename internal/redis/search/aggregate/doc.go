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
// doc/queries.md#expressions has the operands, the operators with their precedence, and the functions. A Condition is an expression
// outside of a plan.
//
// # Concurrency
//
// Add and Bind change a Plan. Afterwards any number of goroutines may use it. Values and Tables never change.
package aggregate
