/* The record values of __remote_log_metadata, and the choice of their partition. */
#pragma once

#include "broker/tier/metadata/remote_metadata.h"

/* The values are Kafka's record types. */
enum remote_record_type {
    REMOTE_RECORD_SEGMENT,
    REMOTE_RECORD_UPDATE, /* Only the segment's id, state, writer, time and custom metadata. */
    REMOTE_RECORD_PARTITION_DELETE /* Kafka defines this type, but never writes it. */
};

struct remote_record {
    enum remote_record_type type;
    const char *topic;
    struct uuid topic_id;
    int32_t partition;
    struct remote_segment segment;
};

/* Appends a record of one of the first two types. */
void remote_record_encode(const struct remote_record *record, struct wire_out *out);
/* Decodes and validates the record at the cursor. The result points into the input and `arena`.
 * Returns NULL, or a static text that says what is wrong. */
const char *remote_record_decode(struct wire_in *in, struct arena *arena,
                                 struct remote_record *record);
/* Returns the partition, of `count`, for the records of a tiered partition. Source: Kafka's
 * RemoteLogMetadataTopicPartitioner. */
int32_t remote_record_partition(const struct uuid *topic_id, int32_t partition, int32_t count);
