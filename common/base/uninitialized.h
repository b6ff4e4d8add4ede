/* A release build fills every local variable with zeros (see common/modules.cmake). UNINITIALIZED
 * exempts a large one that each request uses only a small part of. */
#pragma once

#if __has_attribute(uninitialized)
#define UNINITIALIZED __attribute__((uninitialized))
#else
#define UNINITIALIZED
#endif
