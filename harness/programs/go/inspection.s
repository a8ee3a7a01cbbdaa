// See inspection.go.

#include "textflag.h"

TEXT ·framePointer(SB), NOSPLIT|NOFRAME, $0-8
#ifdef GOARCH_arm64
	MOVD R29, ret+0(FP)
#else
	MOVQ BP, ret+0(FP)
#endif
	RET
