package jsontext

import (
	"bytes"
	"math/bits"
)

// Most programs print a float64 in its fewest digits, so most numbers are canonical as they arrive. This file proves that with one
// division, which costs much less than converting the number and printing it again.

// exactDigits is the number of significant digits up to which a float64 tells all decimals apart.
const exactDigits = 15

// leadingZeros is the highest number of zeros between the point and the first significant digit of a canonical number.
const leadingZeros = 4

// powersOfFive has an entry for each length of a canonical fraction.
var powersOfFive = func() (powers [leadingZeros + maxDigits + 1]uint64) {
	powers[0] = 1
	for i := 1; i < len(powers); i++ {
		powers[i] = 5 * powers[i-1]
	}
	return powers
}()

// isLongShortest is like isShortest for up to maxDigits significant digits. fraction is not empty. A few canonical numbers get false,
// such as powers of two; the caller then converts them.
func isLongShortest(whole, fraction []byte) bool {
	significant, last := len(whole)+len(fraction), fraction[len(fraction)-1]-'0'
	if whole[0] == '0' {
		if significant = len(bytes.TrimLeft(fraction, "0")); len(fraction)-significant > leadingZeros {
			return false
		}
	}
	if last == 0 || significant > maxDigits {
		return false
	}
	return significant <= exactDigits || isNearestAndNeeded(appendDigits(appendDigits(0, whole), fraction), powersOfFive[len(fraction)])
}

// isNearestAndNeeded reports whether the float64 for the decimal digits/10^k is certain to be printed as that decimal. fives is 5^k.
// digits has 16 or 17 digits, and its last one is not 0.
//
// Powers of two do not change a significand, so the float64 has the significand of digits/fives. That is digits*2^shift/fives, rounded
// to an integer of 53 bits. On the scale of the dividend, two floats lie fives apart, and two decimals 2^shift.
func isNearestAndNeeded(digits, fives uint64) bool {
	a, b := bits.LeadingZeros64(digits), bits.LeadingZeros64(fives)
	shift := 53 + a - b
	if digits<<a >= fives<<b {
		shift--
	}
	if shift < 0 {
		return false
	}
	significand, remainder := bits.Div64(digits>>(64-shift), digits<<shift, fives)
	floatStep, decimalStep := int64(fives), int64(1)<<shift // both are below 2^53
	excess := int64(remainder)                              // of the decimal over its float
	if 2*excess > floatStep {
		significand, excess = significand+1, excess-floatStep
	}
	if significand&(significand-1) == 0 { // the float below a power of two is nearer than the one above
		return false
	}
	// The decimal must be the nearest of its length, and both shorter ones around it must belong to other floats.
	aboveShorter := int64(digits%10)*decimalStep - excess
	belowShorter := 10*decimalStep - aboveShorter
	return 2*max(excess, -excess) < decimalStep && 2*min(aboveShorter, belowShorter) > floatStep
}
