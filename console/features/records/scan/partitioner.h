/* The partitioners of Kafka's clients, and the choice of the one that a topic's producers use.
 * Kafka does not record that, so it is inferred from the partitions of recent keys. No I/O. */
#pragma once

#include "console/base/text_format.h"
#include "console/features/records/formats/message.h"

/* Of those that fit equally well, the first is chosen. */
enum partitioner {
    PARTITIONER_MURMUR2,      /* Java's BuiltInPartitioner; librdkafka's murmur2_random. */
    PARTITIONER_CRC32,        /* librdkafka's default, consistent_random. */
    PARTITIONER_FNV1A,        /* Sarama's default; librdkafka's fnv1a_random. */
    PARTITIONER_FNV1A_MASKED, /* Sarama's NewReferenceHashPartitioner. */
    PARTITIONER_KEEP          /* Not a hash: a copy keeps the partition number. */
};

enum { PARTITIONER_HASHES = PARTITIONER_KEEP, PARTITIONER_MAX_KEYS = 2000 };

/* Starts zeroed. */
struct partitioner_sample {
    const char *topic;
    int32_t partition_count;
    struct sampled_key {
        uint32_t hashes[PARTITIONER_HASHES];
        uint32_t partition;
    } keys[PARTITIONER_MAX_KEYS];
    int key_count;
    char problem[TEXT_MAX]; /* Why keys may be missing, or "". */
};

enum partitioner_verdict {
    PARTITIONER_DECIDED,
    PARTITIONER_GUESSED, /* The keys are too few or unreadable, or only the source's fit no hash. */
    /* The destination's keys fit no single hash, or are too few to overrule the source's. */
    PARTITIONER_CONTRADICTED
};

struct partitioner_choice {
    enum partitioner partitioner;
    enum partitioner_verdict verdict;
    char text[TEXT_MAX]; /* The choice and its evidence. Not sanitized. */
};

const char *partitioner_name(enum partitioner p);
/* Returns false if no partitioner has that name. */
bool partitioner_parse(const char *name, enum partitioner *out);
/* The key's partition is this value modulo the partition count. `key` must not be null. */
uint32_t partitioner_hash(enum partitioner p, struct wire_bytes key);
/* Ignores a repeated key, and null and empty keys, which librdkafka places at random. */
void partitioner_add_key(struct partitioner_sample *s, struct wire_bytes key, int32_t partition);
/* The destination's keys decide, and the source's settle what they leave open. `source` is NULL
 * unless records are copied. */
struct partitioner_choice partitioner_choose(const struct partitioner_sample *destination,
                                             const struct partitioner_sample *source);
