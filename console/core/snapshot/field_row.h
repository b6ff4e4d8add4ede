/* The declaration of a struct's member is also that of its field (fields.h). The build derives the
 * rows from the headers with generate_members.py, for every struct that a snapshot contains.
 *
 * A plain member starts as zero, is copied with its snapshot, and is not recorded. Its type decides
 * how it is copied:
 *   const char *        A string, or NULL.
 *   struct T *          A list if the next member is an int whose name ends with "count", and
 *                       otherwise one struct, or NULL. The snapshot owns them.
 *   const struct T *    Refers to something that outlives the snapshot, or that its owner relinks.
 *
 * ROW(TAG, ...) after the member's name adds more, in this order. Only the tag is required.
 *   TAG                 Its number in recordings (field.tag), or 0.
 *   FIELD_TIME          An enum field_kind, where the type does not tell it.
 *   MODEL_UNKNOWN       The initial value.
 *   .max = N            The limit of a FIELD_BOUNDED or of a list.
 *   PUBLIC, TOPIC, HASHED("word")   How a recorded string is redacted; see enum field_redaction.
 *   METRIC("series")    The metric of a broker or log directory that fills the number.
 *   OUTPUT(...)         Its key, unit, heading and description; see fields/rows.h.
 *
 * For example: int64_t lag_ms ROW(7, MODEL_UNKNOWN, OUTPUT("lag_ms", DURATION, "lag", "Its lag"));
 */
#pragma once

#define ROW(...)
