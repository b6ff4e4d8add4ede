/* The one definition of a record's JSON fields. `barnabas --help=json` documents them, and
 * console/features/records/commands/record_input.c reads them.
 *
 * The text is written directly. A Jansson tree for each record costs ten times as much as reading
 * the record, so a caller that needs a tree parses this text. */
#pragma once

#include "console/features/records/formats/message.h"

/* Appends the record as one compact JSON object in ASCII, without a newline or a terminator. The
 * object has the member "topic" unless `topic` is NULL. */
void record_json_append(struct bytes *out, const struct message *m, const char *topic);
