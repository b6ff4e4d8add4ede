/* The format of the files in which the console records the cluster's state for playback. */
#pragma once

#include "common/base/prelude.h"

#define RECORDING_SUFFIX ".tape"
#define RECORDING_MAGIC  "barnabas tape13\n"

enum {
    RECORDING_MAGIC_BYTES = 16,
    /* Header layout: compressed size (4 bytes), uncompressed size (4), CRC (4), timestamp (8),
     * keyframe flag (1), partial flag (1) and padding (2). */
    RECORDING_HEADER_BYTES = 24,
    /* Log2 of the largest zstd window, which must hold two consecutive cluster snapshots. */
    RECORDING_WINDOW_LOG = 27,
    /* The maximum number of entries to decompress in order to load one. Several are needed because
     * each entry uses the previous one as its compression dictionary. */
    RECORDING_MAX_CHAIN = 1024
};

struct recording_header {
    uint32_t compressed_bytes;
    uint32_t uncompressed_bytes;
    uint32_t crc; /* CRC32C of the compressed bytes. */
    int64_t taken_ms;
    /* True if this entry can be decompressed on its own, without the previous entry. */
    bool keyframe;
    bool is_partial; /* The previous full entry has the omitted partitions; see codec.h. */
};

/* Parses a cluster snapshot header. Returns false if it is malformed. */
bool recording_header_read(const uint8_t in[RECORDING_HEADER_BYTES], struct recording_header *h);
