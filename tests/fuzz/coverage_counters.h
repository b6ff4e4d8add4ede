/* The linker defines the bounds of libFuzzer's coverage, which has one counter for each edge. */
#pragma once

#include <stdint.h>

extern uint8_t counters[] __asm__("__start___sancov_cntrs");
extern uint8_t counters_end[] __asm__("__stop___sancov_cntrs");
