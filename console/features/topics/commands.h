/* The functions that the rows of feature.c name, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct options;

/* topic_create.c */
enum err topic_create_prepare(struct options *o, struct err_text *text);

/* held_topics.c */
int held_topics_list(const struct options *o);
