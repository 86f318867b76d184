//go:build purego || !(amd64 || arm64)

package scan

func codeProducts(query []int16, codes []int8, rows []uint8, out *[maxRows]int32) {
	plainCodeProducts(query, codes, rows, out)
}

func differingSigns(query, signs []uint64, rows []uint8, out *[maxRows]int32) {
	plainDifferingSigns(query, signs, rows, out)
}
