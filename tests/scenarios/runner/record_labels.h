/* The short names by which scenarios show records. */
#pragma once

#include "common/wire/batch.h"

struct labelled_record {
    int64_t offset;
    int32_t epoch;
    const char *label;
    size_t last_byte; /* The position of its batch's last byte in the data. */
};

struct labelled_records {
    struct labelled_record *items;
    size_t count;
};

/* Appends the records of the batches in `data`, which come from the topic `log_name` or from
 * METADATA_LOG. A batch with a wrong checksum is labelled "DAMAGED", and a torn one ends the data.
 * Metadata records that no step asks for, such as registrations, are left out. */
void record_labels_read(const char *log_name, const uint8_t *data, size_t size,
                        struct labelled_records *out, struct arena *arena);
