/* Assertions detect bugs in Barnabas itself and are enabled in every build, regardless of NDEBUG.
 *
 * A condition that a peer, a disk or an operator can cause must be returned as an error instead. */
#pragma once

/* Prints the failed condition and its source location to stderr, then aborts. */
_Noreturn void base_assert_failed(const char *what, const char *file, int line,
                                  const char *function);

#define ASSERT(cond) ((cond) ? (void)0 : base_assert_failed(#cond, __FILE__, __LINE__, __func__))

#define UNREACHABLE(why) base_assert_failed("unreachable: " why, __FILE__, __LINE__, __func__)
