/* The functions that the rows of feature.c name, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct options;

/* group_skip.c */
enum err group_skip_prepare(struct options *o, struct err_text *text);
