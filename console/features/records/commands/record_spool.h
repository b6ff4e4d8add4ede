/* Holds the records of `topic produce` in a temporary file until all have been checked, so that a
 * mistake in the last line leaves the topic unchanged. The file has no name. */
#pragma once

#include "console/features/records/formats/message.h"

struct record_spool;

/* Returns nullptr after setting `error`. */
struct record_spool *record_spool_new(struct err_text *error);
void record_spool_free(struct record_spool *spool); /* Accepts nullptr. */
/* Appends what a producer needs of `m`. Returns false after setting `error`. */
bool record_spool_add(struct record_spool *spool, const struct message *m, struct err_text *error);
/* Ends the appending. Returns false after setting `error`. */
bool record_spool_rewind(struct record_spool *spool, struct err_text *error);
/* Reads the next record, whose data goes into `arena`. Returns ERR_NOT_FOUND after the last record,
 * or ERR_IO after setting `error`. */
enum err record_spool_read(struct record_spool *spool, struct arena *arena, struct message *out,
                           struct err_text *error);
