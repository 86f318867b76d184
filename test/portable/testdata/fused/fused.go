// Package fused holds the mistake that the test must find.
package fused

// Sum is rounded once on arm64, and twice on amd64.
func Sum(a, b, c float64) float64 { return a*b + c }
