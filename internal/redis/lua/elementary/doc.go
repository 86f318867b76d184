// Package elementary calculates powers, logarithms and trigonometric functions with the same result on every processor.
//
// The functions of package math use other instructions on other processors, and the last bit of their results differs.
// Here all steps are additions, multiplications, divisions and square roots. IEEE 754 defines their results. They
// calculate with about 100 bits (see pair), so a result is nearly always the float64 next to the exact value.
package elementary
