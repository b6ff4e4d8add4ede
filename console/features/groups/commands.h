/* The functions that the rows of feature.c name, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct options;
struct ui;

/* Implements `group mute` and `group unmute`, in the shell and in the interactive console. */
/* These return the exit status: 0, 1 if the change could not be saved, or 3 if the cluster did not
 * respond or has no such group. */
int mute_group_run(const struct options *o);
int mute_group_run_unmute(const struct options *o);

/* group_skip.c */
enum err group_skip_prepare(struct options *o, struct err_text *text);
