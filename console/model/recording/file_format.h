/* The format of the files in which the console records cluster history for playback. */
#pragma once

#include "console/model/model.h"

#define RECORDING_SUFFIX ".tape"
#define RECORDING_MAGIC  "barnabas tape13\n"

enum {
    RECORDING_MAGIC_BYTES = 16,
    /* Header layout: compressed size (4 bytes), uncompressed size (4), CRC (4), timestamp (8),
     * keyframe flag (1) and padding (3). */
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
};

/* Parses a cluster snapshot header. Returns false if it is malformed. */
bool recording_header_read(const uint8_t in[RECORDING_HEADER_BYTES], struct recording_header *h);

/* Anonymizes a cluster snapshot so that it can be shared.
 *
 * Each name is replaced by a salted hash, so references between objects stay consistent. Internal
 * topic names are kept, and error messages are removed. */

enum { REDACT_SALT_BYTES = 32 };

void redact_salt(uint8_t salt[REDACT_SALT_BYTES]);
/* Returns an immutable copy of `m` with its names replaced by hashes. Release it with
 * model_unref(). */
const struct model *redact(const struct model *m, const uint8_t salt[REDACT_SALT_BYTES]);
