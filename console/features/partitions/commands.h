/* The functions that the rows of feature.c name, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct options;

/* cluster_balance.c */
enum err cluster_balance_prepare(struct options *o, struct err_text *text);
