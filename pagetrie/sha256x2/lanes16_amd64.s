//go:build amd64 && !purego

#include "textflag.h"

// SHA-256 of 16 messages with AVX-512 (F and BW). Each vector holds the same word of all messages. The names of the
// functions are those of FIPS 180-4, sections 4.1.2 and 6.2.2.
//
//	Z0 to Z7    the working variables a to h
//	Z8 to Z23   the last 16 words of the message schedule
//	Z24 to Z26  scratch
//	Z31         the byte order
//	K1 to K4    masks for the transposition
//	DI state, SI messages, DX offset in each message, CX blocks left, BX next round constant

// LOAD reads one block of message i. The 16 blocks are the rows of a matrix, whose columns are the schedule's words.
#define LOAD(i, W) \
	MOVQ      (8*i)(SI), AX \
	VMOVDQU32 (AX)(DX*1), W \
	VPSHUFB   Z31, W, W

// The SWAP macros are the four stages of the transposition. SWAPn cuts X and Y into pieces of n words, and exchanges
// the odd pieces of X with the even pieces of Y.
#define SWAP8(X, Y) \
	VMOVDQA32  X, Z24           \
	VSHUFI64X2 $0x44, Y, Z24, X \
	VSHUFI64X2 $0xee, Y, Z24, Y

#define SWAP4(X, Y) \
	VMOVDQA32  X, Z24             \
	VSHUFI64X2 $0xa0, Y, Y, K1, X \
	VSHUFI64X2 $0xf5, Z24, Z24, K2, Y

#define SWAP2(X, Y) \
	VMOVDQA32   X, Z24    \
	VPUNPCKLQDQ Y, Z24, X \
	VPUNPCKHQDQ Y, Z24, Y

#define SWAP1(X, Y) \
	VMOVDQA32 X, Z24          \
	VPSHUFD   $0xa0, Y, K3, X \
	VPSHUFD   $0xf5, Z24, K4, Y

// STAGES applies two stages of the transposition to four rows.
#define STAGES(FAR, NEAR, P, Q, R, S) \
	FAR(P, R)  \
	FAR(Q, S)  \
	NEAR(P, Q) \
	NEAR(R, S)

// Truth tables for VPTERNLOGD.
#define XOR3 0x96
#define CH   0xca
#define MAJ  0xe8

// SIGMA adds to SUM the exclusive or of X rotated by r, X rotated by s, and X rotated or shifted (OP) by t.
#define SIGMA(X, r, s, OP, t, SUM) \
	VPRORD     $r, X, Z24           \
	VPRORD     $s, X, Z25           \
	OP         $t, X, Z26           \
	VPTERNLOGD $XOR3, Z26, Z25, Z24 \
	VPADDD     Z24, SUM, SUM

// LOGIC adds to SUM the function of X, Y and Z that has the given truth table.
#define LOGIC(table, X, Y, Z, SUM) \
	VMOVDQA32  X, Z24            \
	VPTERNLOGD $table, Z, Y, Z24 \
	VPADDD     Z24, SUM, SUM

// ROUND leaves the new a in H and the new e in D. The next round renames the registers instead of moving them.
#define ROUND(i, W, A, B, C, D, E, F, G, H) \
	VPADDD.BCST (4*i)(BX), H, H    \
	VPADDD      W, H, H            \
	LOGIC(CH, E, F, G, H)          \
	SIGMA(E, 6, 11, VPRORD, 25, H) \
	VPADDD      H, D, D            \
	LOGIC(MAJ, A, B, C, H)         \
	SIGMA(A, 2, 13, VPRORD, 22, H)

#define EIGHT_ROUNDS(W0, W1, W2, W3, W4, W5, W6, W7) \
	ROUND(0, W0, Z0, Z1, Z2, Z3, Z4, Z5, Z6, Z7) \
	ROUND(1, W1, Z7, Z0, Z1, Z2, Z3, Z4, Z5, Z6) \
	ROUND(2, W2, Z6, Z7, Z0, Z1, Z2, Z3, Z4, Z5) \
	ROUND(3, W3, Z5, Z6, Z7, Z0, Z1, Z2, Z3, Z4) \
	ROUND(4, W4, Z4, Z5, Z6, Z7, Z0, Z1, Z2, Z3) \
	ROUND(5, W5, Z3, Z4, Z5, Z6, Z7, Z0, Z1, Z2) \
	ROUND(6, W6, Z2, Z3, Z4, Z5, Z6, Z7, Z0, Z1) \
	ROUND(7, W7, Z1, Z2, Z3, Z4, Z5, Z6, Z7, Z0) \
	ADDQ $32, BX

// SCHEDULE replaces word t of the schedule, in W0, with word t+16. Wn holds word t+n.
#define SCHEDULE(W0, W1, W9, W14) \
	SIGMA(W1, 7, 18, VPSRLD, 3, W0) \
	VPADDD W9, W0, W0               \
	SIGMA(W14, 17, 19, VPSRLD, 10, W0)

#define GET(i, X) VMOVDQU32 (64*i)(DI), X

// ADD adds a working variable to row i of the state, and leaves the sum in both.
#define ADD(i, X) \
	VPADDD    (64*i)(DI), X, X \
	VMOVDQU32 X, (64*i)(DI)

#define EACH_ROW(OP) OP(0, Z0); OP(1, Z1); OP(2, Z2); OP(3, Z3); OP(4, Z4); OP(5, Z5); OP(6, Z6); OP(7, Z7)

// func blocks16(state *laneState, messages *[Lanes]*byte, n int)
TEXT ·blocks16(SB), NOSPLIT, $0-24
	MOVQ state+0(FP), DI
	MOVQ messages+8(FP), SI
	MOVQ n+16(FP), CX
	XORL DX, DX

	MOVL  $0xcc, AX   // the odd pieces of 4 words, in units of 2 words
	KMOVW AX, K1
	KNOTW K1, K2
	MOVL  $0xaaaa, AX // the odd words
	KMOVW AX, K3
	KNOTW K3, K4

	VBROADCASTI32X4 ·flip(SB), Z31
	EACH_ROW(GET)

block:
	LOAD(0, Z8); LOAD(1, Z9); LOAD(2, Z10); LOAD(3, Z11)
	LOAD(4, Z12); LOAD(5, Z13); LOAD(6, Z14); LOAD(7, Z15)
	LOAD(8, Z16); LOAD(9, Z17); LOAD(10, Z18); LOAD(11, Z19)
	LOAD(12, Z20); LOAD(13, Z21); LOAD(14, Z22); LOAD(15, Z23)

	STAGES(SWAP8, SWAP4, Z8, Z12, Z16, Z20)
	STAGES(SWAP8, SWAP4, Z9, Z13, Z17, Z21)
	STAGES(SWAP8, SWAP4, Z10, Z14, Z18, Z22)
	STAGES(SWAP8, SWAP4, Z11, Z15, Z19, Z23)
	STAGES(SWAP2, SWAP1, Z8, Z9, Z10, Z11)
	STAGES(SWAP2, SWAP1, Z12, Z13, Z14, Z15)
	STAGES(SWAP2, SWAP1, Z16, Z17, Z18, Z19)
	STAGES(SWAP2, SWAP1, Z20, Z21, Z22, Z23)

	LEAQ ·constants(SB), BX
	MOVL $4, R8 // groups of 16 rounds left

rounds:
	EIGHT_ROUNDS(Z8, Z9, Z10, Z11, Z12, Z13, Z14, Z15)
	EIGHT_ROUNDS(Z16, Z17, Z18, Z19, Z20, Z21, Z22, Z23)
	DECL R8
	JZ   done

	SCHEDULE(Z8, Z9, Z17, Z22)
	SCHEDULE(Z9, Z10, Z18, Z23)
	SCHEDULE(Z10, Z11, Z19, Z8)
	SCHEDULE(Z11, Z12, Z20, Z9)
	SCHEDULE(Z12, Z13, Z21, Z10)
	SCHEDULE(Z13, Z14, Z22, Z11)
	SCHEDULE(Z14, Z15, Z23, Z12)
	SCHEDULE(Z15, Z16, Z8, Z13)
	SCHEDULE(Z16, Z17, Z9, Z14)
	SCHEDULE(Z17, Z18, Z10, Z15)
	SCHEDULE(Z18, Z19, Z11, Z16)
	SCHEDULE(Z19, Z20, Z12, Z17)
	SCHEDULE(Z20, Z21, Z13, Z18)
	SCHEDULE(Z21, Z22, Z14, Z19)
	SCHEDULE(Z22, Z23, Z15, Z20)
	SCHEDULE(Z23, Z8, Z16, Z21)
	JMP rounds

done:
	EACH_ROW(ADD)
	ADDQ $64, DX
	DECQ CX
	JNZ  block

	VZEROUPPER
	RET
