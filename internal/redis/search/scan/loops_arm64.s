//go:build !purego

#include "textflag.h"

// Go's assembler lacks these instructions. The arguments are numbers of vector registers, with the destination last.
// SXTL and SXTL2 extend the lower and the upper eight bytes of n to signed 16 bits.
// SMLAL and SMLAL2 multiply the lower and the upper four signed 16 bits of m and n, and add the products to the 32 bits of d.
#define SXTL(n, d) WORD $(0x0f08a400 | (n<<5) | d)
#define SXTL2(n, d) WORD $(0x4f08a400 | (n<<5) | d)
#define SMLAL(m, n, d) WORD $(0x0e608000 | (m<<16) | (n<<5) | d)
#define SMLAL2(m, n, d) WORD $(0x4e608000 | (m<<16) | (n<<5) | d)

// func codeProductsNEON(query []int16, codes []int8, rows []uint8, out *[maxRows]int32)
TEXT ·codeProductsNEON(SB), NOSPLIT, $0-80
	MOVD query_base+0(FP), R0
	MOVD query_len+8(FP), R1
	MOVD codes_base+24(FP), R2
	MOVD rows_base+48(FP), R3
	MOVD rows_len+56(FP), R4
	MOVD out+72(FP), R5
	CBZ  R4, done

row:
	// R6 walks the current row, and R7 the next, which is prefetched. The last row is its own next.
	MOVBU.P 1(R3), R6
	MOVD    R6, R7
	SUB     $1, R4
	CBZ     R4, begin
	MOVBU   (R3), R7

begin:
	MADD R1, R2, R6, R6
	MADD R1, R2, R7, R7
	MOVD R0, R8
	MOVD R1, R9
	VEOR V0.B16, V0.B16, V0.B16
	VEOR V1.B16, V1.B16, V1.B16
	VEOR V2.B16, V2.B16, V2.B16
	VEOR V3.B16, V3.B16, V3.B16

components:
	PRFM   (R7), PLDL1KEEP
	ADD    $32, R7
	VLD1.P 32(R6), [V4.B16, V5.B16]
	VLD1.P 64(R8), [V16.H8, V17.H8, V18.H8, V19.H8]
	SXTL(4, 20)
	SXTL2(4, 21)
	SXTL(5, 22)
	SXTL2(5, 23)
	SMLAL(16, 20, 0)
	SMLAL2(16, 20, 1)
	SMLAL(17, 21, 2)
	SMLAL2(17, 21, 3)
	SMLAL(18, 22, 0)
	SMLAL2(18, 22, 1)
	SMLAL(19, 23, 2)
	SMLAL2(19, 23, 3)
	SUBS   $32, R9
	BNE    components

	VADD   V1.S4, V0.S4, V0.S4
	VADD   V3.S4, V2.S4, V2.S4
	VADD   V2.S4, V0.S4, V0.S4
	VADDV  V0.S4, V0
	VST1.P V0.S[0], 4(R5)
	CBNZ   R4, row

done:
	RET

// func differingSignsNEON(query, signs []uint64, rows []uint8, out *[maxRows]int32)
TEXT ·differingSignsNEON(SB), NOSPLIT, $0-80
	MOVD query_base+0(FP), R0
	MOVD query_len+8(FP), R1
	MOVD signs_base+24(FP), R2
	MOVD rows_base+48(FP), R3
	MOVD rows_len+56(FP), R4
	MOVD out+72(FP), R5
	CBZ  R4, done
	LSL  $3, R1, R7 // the bytes of a row

row:
	// V0 has eight sums of 16 bits, each of at most MaxDimensions/8.
	MOVBU.P 1(R3), R6
	MADD    R7, R2, R6, R6
	MOVD    R0, R8
	VEOR    V0.B16, V0.B16, V0.B16
	LSR     $2, R1, R9
	CBZ     R9, rest

four:
	VLD1.P  32(R6), [V1.B16, V2.B16]
	VLD1.P  32(R8), [V3.B16, V4.B16]
	VEOR    V3.B16, V1.B16, V1.B16
	VEOR    V4.B16, V2.B16, V2.B16
	VCNT    V1.B16, V1.B16
	VCNT    V2.B16, V2.B16
	VADD    V2.B16, V1.B16, V1.B16
	VUADDW  V1.B8, V0.H8, V0.H8
	VUADDW2 V1.B16, V0.H8, V0.H8
	SUBS    $1, R9
	BNE     four

rest:
	ANDS $3, R1, R9
	BEQ  store

one:
	VLD1.P 8(R6), [V1.B8]
	VLD1.P 8(R8), [V3.B8]
	VEOR   V3.B8, V1.B8, V1.B8
	VCNT   V1.B8, V1.B8
	VUADDW V1.B8, V0.H8, V0.H8
	SUBS   $1, R9
	BNE    one

store:
	VUADDLV V0.H8, V0
	VST1.P  V0.S[0], 4(R5)
	SUBS    $1, R4
	BNE     row

done:
	RET
