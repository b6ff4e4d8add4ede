/* The standard headers and small helpers that nearly every file uses. */
#pragma once

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "common/base/arena.h"
#include "common/base/arrays.h"
#include "common/base/assert.h"
#include "common/base/buf.h"
#include "common/base/err.h"
#include "common/base/mem.h"
#include "common/base/str.h"

/* Marks a parameter that only the signature of a callback requires. */
#define UNUSED __attribute__((unused))

/* These declare an empty arena or byte buffer that is freed at the end of the enclosing block. */
#define LOCAL_ARENA(name) __attribute__((cleanup(arena_free))) struct arena name = {0}
#define LOCAL_BYTES(name) __attribute__((cleanup(bytes_free))) struct bytes name = {0}
