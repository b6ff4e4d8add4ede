/* Carries the changes between two versions of a generated settings file into a copy that an
 * operator may have edited. It works for INI files and for Java properties. */
#pragma once

#include "common/base/prelude.h"

/* Appends `current` to `out`, with each setting that differs between `before` and `after` replaced,
 * added or removed. Everything else stays as it is, comments included. If `current` equals
 * `before`, the result is `after`. A setting is a KEY=VALUE line with the indented lines that
 * follow it.
 *
 * Appends ", KEY" to `overridden` for each edit of `current` that such a change replaces. Both
 * results are NUL-terminated. */
void ini_merge(const char *current, const char *before, const char *after, struct bytes *out,
               struct bytes *overridden);
