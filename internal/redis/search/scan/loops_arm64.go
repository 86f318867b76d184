//go:build !purego

package scan

import "golang.org/x/sys/cpu"

func codeProducts(query []int16, codes []int8, rows []uint8, out *[maxRows]int32) {
	if cpu.ARM64.HasASIMD {
		codeProductsNEON(query, codes, rows, out)
	} else {
		plainCodeProducts(query, codes, rows, out)
	}
}

func differingSigns(query, signs []uint64, rows []uint8, out *[maxRows]int32) {
	if cpu.ARM64.HasASIMD {
		differingSignsNEON(query, signs, rows, out)
	} else {
		plainDifferingSigns(query, signs, rows, out)
	}
}

//go:noescape
func codeProductsNEON(query []int16, codes []int8, rows []uint8, out *[maxRows]int32)

//go:noescape
func differingSignsNEON(query, signs []uint64, rows []uint8, out *[maxRows]int32)
