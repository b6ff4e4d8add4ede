/* Which topics a mirror copies. No I/O. */
#pragma once

#include "common/base/prelude.h"

struct mirror_patterns {
    const char **items;
    int32_t count;
};

/* Splits the value of --exclude, which may be NULL, at its commas. Returns ERR_INVALID if a part is
 * no name or shell pattern, because it would exclude nothing. */
enum err mirror_selection_parse_exclusions(const char *list, struct arena *arena,
                                           struct mirror_patterns *out, struct err_text *text);
/* Returns ERR_INVALID if one of the topics to copy is no name or shell pattern. */
enum err mirror_selection_check_patterns(const char *const *patterns, int pattern_count,
                                         struct err_text *text);
/* Returns true if `exclusion` leaves the name out only when read as a regular expression, as
 * "tmp.*" does tmp_1. `advice` then says how to write either meaning. */
bool mirror_selection_is_ambiguous(const char *exclusion, const char *name,
                                   struct err_text *advice);
/* Without `patterns`, every topic of an application is selected. */
bool mirror_selection_includes(const char *const *patterns, int pattern_count,
                               const struct mirror_patterns *exclusions, const char *name);
