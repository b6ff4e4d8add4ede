/* Parses the JSON records that record_output.h prints. */
#pragma once

#include "console/features/records/formats/message.h"

/* Parses one object of `topic consume` or `topic tail` into `out`, whose data goes into `arena`.
 * Only the value is required: the partition defaults to ANY_PARTITION, and the timestamp to now.
 * Pass the result to record_decoder_encode(). The schemas that the object names replace `schemas`.
 *
 * Returns ERR_NOT_FOUND for a transaction marker. Returns ERR_INVALID, with the reason, if the
 * object is malformed or was not committed. */
enum err record_input_parse(struct wire_bytes text, struct arena *arena, struct message *out,
                            const char *schemas[MESSAGE_PART_COUNT], struct err_text *error);
/* Returns the directory for temporary files that hold records. */
const char *record_input_temporary_directory(void);
