//go:build amd64 && !purego

#include "textflag.h"

// SHA-256 of 8 messages with AVX2, in the manner of lanes16_amd64.s. AVX2 has half as many registers, so the message
// schedule is on the stack. It has no rotation, so each is made of two shifts.
//
//	Y0 to Y7    the working variables a to h
//	Y8 to Y14   scratch
//	Y15         the byte order
//	DI state, SI messages, DX offset in each message, CX blocks left, BX next round constant, R9 schedule

// WORD_AT is the place of word t of the schedule, of which the last 16 are kept.
#define WORD_AT(t) (32*((t)&15))(R9)

// LOAD reads words t to t+3 of message i into the low half of a register, and those of message i+4 into its high half.
#define LOAD(t, i, X, Y) \
	MOVQ        (8*i)(SI), AX               \
	VMOVDQU     (4*t)(AX)(DX*1), X          \
	MOVQ        (8*i+32)(SI), AX            \
	VINSERTI128 $1, (4*t)(AX)(DX*1), Y, Y   \
	VPSHUFB     Y15, Y, Y

// FOUR_WORDS fills words t to t+3 of the schedule. Each half of Y8 to Y11 is a 4 by 4 matrix, which it transposes.
#define FOUR_WORDS(t) \
	LOAD(t, 0, X8, Y8)            \
	LOAD(t, 1, X9, Y9)            \
	LOAD(t, 2, X10, Y10)          \
	LOAD(t, 3, X11, Y11)          \
	VPUNPCKLDQ  Y9, Y8, Y12       \
	VPUNPCKHDQ  Y9, Y8, Y13       \
	VPUNPCKLDQ  Y11, Y10, Y8      \
	VPUNPCKHDQ  Y11, Y10, Y9      \
	VPUNPCKLQDQ Y8, Y12, Y10      \
	VPUNPCKHQDQ Y8, Y12, Y11      \
	VPUNPCKLQDQ Y9, Y13, Y12      \
	VPUNPCKHQDQ Y9, Y13, Y13      \
	VMOVDQA     Y10, WORD_AT(t)   \
	VMOVDQA     Y11, WORD_AT(t+1) \
	VMOVDQA     Y12, WORD_AT(t+2) \
	VMOVDQA     Y13, WORD_AT(t+3)

// ROTATE combines X, rotated right by r, into Y8 with exclusive or.
#define ROTATE(X, r) \
	VPSRLD $r, X, Y9      \
	VPXOR  Y9, Y8, Y8     \
	VPSLLD $(32-r), X, Y9 \
	VPXOR  Y9, Y8, Y8

// SMALL_SIGMA sets Y8 to the exclusive or of X rotated by r, X rotated by s, and X shifted by t.
#define SMALL_SIGMA(X, r, s, t) \
	VPSRLD $t, X, Y8 \
	ROTATE(X, r)     \
	ROTATE(X, s)

// BIG_SIGMA is like SMALL_SIGMA with a third rotation in place of the shift.
#define BIG_SIGMA(X, r, s, t) \
	SMALL_SIGMA(X, r, s, t) \
	VPSLLD $(32-t), X, Y9   \
	VPXOR  Y9, Y8, Y8

// ROUND leaves the new a in H and the new e in D. The next round renames the registers instead of moving them.
// Ch(e, f, g) is computed as ((f^g)&e)^g, and Maj(a, b, c) as ((a^b)&(b^c))^b. BC holds b^c, which is the a^b of the
// round before; this round leaves its own in AB.
#define ROUND(t, A, B, C, D, E, F, G, H, AB, BC) \
	VPBROADCASTD (4*(t))(BX), Y10     \
	VPADDD       WORD_AT(t), Y10, Y10 \
	VPADDD       Y10, H, H            \
	VPXOR        F, G, Y10            \
	VPAND        E, Y10, Y10          \
	VPXOR        G, Y10, Y10          \
	VPADDD       Y10, H, H            \
	BIG_SIGMA(E, 6, 11, 25)           \
	VPADDD       Y8, H, H             \
	VPADDD       H, D, D              \
	VPXOR        A, B, AB             \
	VPAND        AB, BC, BC           \
	VPXOR        B, BC, BC            \
	VPADDD       BC, H, H             \
	BIG_SIGMA(A, 2, 13, 22)           \
	VPADDD       Y8, H, H

#define EIGHT_ROUNDS(t) \
	ROUND(t+0, Y0, Y1, Y2, Y3, Y4, Y5, Y6, Y7, Y13, Y14) \
	ROUND(t+1, Y7, Y0, Y1, Y2, Y3, Y4, Y5, Y6, Y14, Y13) \
	ROUND(t+2, Y6, Y7, Y0, Y1, Y2, Y3, Y4, Y5, Y13, Y14) \
	ROUND(t+3, Y5, Y6, Y7, Y0, Y1, Y2, Y3, Y4, Y14, Y13) \
	ROUND(t+4, Y4, Y5, Y6, Y7, Y0, Y1, Y2, Y3, Y13, Y14) \
	ROUND(t+5, Y3, Y4, Y5, Y6, Y7, Y0, Y1, Y2, Y14, Y13) \
	ROUND(t+6, Y2, Y3, Y4, Y5, Y6, Y7, Y0, Y1, Y13, Y14) \
	ROUND(t+7, Y1, Y2, Y3, Y4, Y5, Y6, Y7, Y0, Y14, Y13)

// SCHEDULE replaces word t of the schedule with word t+16.
#define SCHEDULE(t) \
	VMOVDQA WORD_AT(t+1), Y10      \
	SMALL_SIGMA(Y10, 7, 18, 3)     \
	VPADDD  WORD_AT(t), Y8, Y11    \
	VPADDD  WORD_AT(t+9), Y11, Y11 \
	VMOVDQA WORD_AT(t+14), Y10     \
	SMALL_SIGMA(Y10, 17, 19, 10)   \
	VPADDD  Y8, Y11, Y11           \
	VMOVDQA Y11, WORD_AT(t)

#define GET(i, X) VMOVDQU (64*i)(DI), X

// ADD adds a working variable to row i of the state, and leaves the sum in both.
#define ADD(i, X) \
	VPADDD  (64*i)(DI), X, X \
	VMOVDQU X, (64*i)(DI)

#define EACH_ROW(OP) OP(0, Y0); OP(1, Y1); OP(2, Y2); OP(3, Y3); OP(4, Y4); OP(5, Y5); OP(6, Y6); OP(7, Y7)

// func blocks8(state *laneState, messages *[Lanes]*byte, n int)
// The frame holds the schedule, and 32 bytes to align it.
TEXT ·blocks8(SB), 0, $544-24
	MOVQ state+0(FP), DI
	MOVQ messages+8(FP), SI
	MOVQ n+16(FP), CX
	XORL DX, DX
	LEAQ 31(SP), R9
	ANDQ $-32, R9

	VBROADCASTI128 ·flip(SB), Y15
	EACH_ROW(GET)

block:
	FOUR_WORDS(0)
	FOUR_WORDS(4)
	FOUR_WORDS(8)
	FOUR_WORDS(12)

	VPXOR Y1, Y2, Y14 // b^c for the first round
	LEAQ  ·constants(SB), BX
	MOVL  $4, R8      // groups of 16 rounds left

rounds:
	EIGHT_ROUNDS(0)
	EIGHT_ROUNDS(8)
	ADDQ $64, BX
	DECL R8
	JZ   done

	SCHEDULE(0); SCHEDULE(1); SCHEDULE(2); SCHEDULE(3)
	SCHEDULE(4); SCHEDULE(5); SCHEDULE(6); SCHEDULE(7)
	SCHEDULE(8); SCHEDULE(9); SCHEDULE(10); SCHEDULE(11)
	SCHEDULE(12); SCHEDULE(13); SCHEDULE(14); SCHEDULE(15)
	JMP rounds

done:
	EACH_ROW(ADD)
	ADDQ $64, DX
	DECQ CX
	JNZ  block

	VZEROUPPER
	RET
