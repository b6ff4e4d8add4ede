/* Describes segments without scanning them: by the segment manifest, or by their indexes. Private
 * to the survey. Nothing is believed unless a checksum or the batches confirm it. */
#pragma once

#include "broker/log/load/survey.h"

/* Returns true if the segment files match the manifest in names and sizes, and all have indexes.
 * It then has set facts->last_modified_ms. */
bool survey_indexes_match_manifest(const struct survey *survey, struct log_facts *facts);
/* Fills facts->segments from the manifest. Returns false if the segments must be read instead. */
bool survey_indexes_use_manifest(const struct survey *survey, struct log_facts *facts);
/* Builds the summary of a segment of `size` bytes from its indexes and the batches after their last
 * entries. ERR_NOT_FOUND, ERR_CORRUPT and ERR_UNSUPPORTED mean that the segment must be scanned.
 * For example, a timestamp above the last time index entry shows that the index is incomplete. */
enum err survey_indexes_summarize(const struct survey *survey,
                                  const struct segment_context *context, struct env_file *file,
                                  int64_t size, struct segment_summary *summary);
