/* Provides LLVMFuzzerTestOneInput for a target whose fixture, such as a simulated broker, takes
 * much longer to set up than an input takes to run. Under libFuzzer the fixture is set up once, and
 * each input runs in a child process. Every input thus starts from the same state, and reproduces
 * alone. In gdb, use `set follow-fork-mode child`. The target defines these three functions. */
#pragma once

#include "common/base/prelude.h"

void fuzz_set_up(void);
void fuzz_run(const uint8_t *data, size_t size);
void fuzz_tear_down(void);
