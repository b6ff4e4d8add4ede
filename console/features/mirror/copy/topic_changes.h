/* The topic job's changes to the destination. Event-loop thread only. */
#pragma once

#include "console/features/mirror/copy/mirror_internal.h"

/* Creates the topic, or gives it the source's settings and partitions, with calls of the topic job.
 * The pass must have read the topic's settings on each cluster that has it. */
void topic_changes_start(struct mirror *m, struct topic *t);
/* Sets and logs the reason why the topic is not mirrored completely. NULL clears it. */
void topic_changes_set_problem(struct mirror *m, struct topic *t, const char *problem);
/* Notes a failure that may pass by itself. It becomes the topic's problem if it lasts. */
void topic_changes_note_failure(struct mirror *m, struct topic *t, const char *failure);
/* Returns false if `records`, which are translated batches, must be fetched again later because the
 * topic's settings may be about to change. */
bool topic_changes_admit_records(struct mirror *m, struct topic *t, const struct bytes *records);
/* Frees the topic's comparison, and what else follows from its settings. */
void topic_changes_forget(struct topic *t);
