//go:build !purego

#include "textflag.h"

// MULTIPLY adds the products of 16 components, from the index AX+offset on, to the eight sums in sum.
#define MULTIPLY(offset, scratch, sum) \
	VPMOVSXBW offset(BX)(AX*1), scratch              \
	VPMADDWD  (2*offset)(SI)(AX*2), scratch, scratch \
	VPADDD    scratch, sum, sum

// func codeProductsAVX2(query []int16, codes []int8, rows []uint8, out *[maxRows]int32)
TEXT ·codeProductsAVX2(SB), NOSPLIT, $0-80
	MOVQ  query_base+0(FP), SI
	MOVQ  query_len+8(FP), CX
	MOVQ  codes_base+24(FP), R8
	MOVQ  rows_base+48(FP), R9
	MOVQ  rows_len+56(FP), R10
	MOVQ  out+72(FP), DI
	TESTQ R10, R10
	JZ    done

	// BX points to the current row, and DX to the next, which is prefetched. The last row is its own next.
	MOVBQZX (R9), DX
	IMULQ   CX, DX
	ADDQ    R8, DX

row:
	MOVQ    DX, BX
	CMPQ    R10, $1
	JEQ     begin
	INCQ    R9
	MOVBQZX (R9), DX
	IMULQ   CX, DX
	ADDQ    R8, DX

begin:
	VPXOR Y0, Y0, Y0
	VPXOR Y1, Y1, Y1
	XORQ  AX, AX

block:
	PREFETCHT0 (DX)(AX*1)
	MULTIPLY(0, Y2, Y0)
	MULTIPLY(16, Y3, Y1)
	MULTIPLY(32, Y4, Y0)
	MULTIPLY(48, Y5, Y1)
	ADDQ       $64, AX
	CMPQ       AX, CX
	JLT        block

	VPADDD       Y1, Y0, Y0
	VEXTRACTI128 $1, Y0, X1
	VPADDD       X1, X0, X0
	VPSHUFD      $0x4e, X0, X1
	VPADDD       X1, X0, X0
	VPSHUFD      $0xb1, X0, X1
	VPADDD       X1, X0, X0
	VMOVD        X0, (DI)
	ADDQ         $4, DI
	DECQ         R10
	JNZ          row
	VZEROUPPER

done:
	RET

// COUNT adds the number of differing bits in the word at the index AX, plus offset bytes, to DX.
#define COUNT(offset) \
	MOVQ    offset(BX)(AX*8), R11 \
	XORQ    offset(SI)(AX*8), R11 \
	POPCNTQ R11, R11              \
	ADDQ    R11, DX

// func differingSignsPOPCNT(query, signs []uint64, rows []uint8, out *[maxRows]int32)
TEXT ·differingSignsPOPCNT(SB), NOSPLIT, $0-80
	MOVQ  query_base+0(FP), SI
	MOVQ  query_len+8(FP), CX
	MOVQ  signs_base+24(FP), R8
	MOVQ  rows_base+48(FP), R9
	MOVQ  rows_len+56(FP), R10
	MOVQ  out+72(FP), DI
	TESTQ R10, R10
	JZ    done
	MOVQ  CX, R12
	ANDQ  $-4, R12 // the words that are counted four at a time

row:
	MOVBQZX (R9), BX
	IMULQ   CX, BX
	LEAQ    (R8)(BX*8), BX
	XORQ    AX, AX
	XORQ    DX, DX
	TESTQ   R12, R12
	JZ      one

four:
	COUNT(0)
	COUNT(8)
	COUNT(16)
	COUNT(24)
	ADDQ $4, AX
	CMPQ AX, R12
	JLT  four
	CMPQ AX, CX
	JEQ  store

one:
	COUNT(0)
	INCQ AX
	CMPQ AX, CX
	JLT  one

store:
	MOVL DX, (DI)
	ADDQ $4, DI
	INCQ R9
	DECQ R10
	JNZ  row

done:
	RET
