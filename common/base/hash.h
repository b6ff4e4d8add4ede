/* Includes uthash with the FNV hash, because its default hash causes fall-through warnings. */
#ifndef COMMON_BASE_HASH_H
#define COMMON_BASE_HASH_H

#define HASH_FUNCTION HASH_FNV
#include <uthash.h>

#endif
