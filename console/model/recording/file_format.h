/* The on-disk framing of a recording, shared by the writer and the reader. */
#ifndef CONSOLE_MODEL_RECORDING_FILE_FORMAT_H
#define CONSOLE_MODEL_RECORDING_FILE_FORMAT_H

#include <stdbool.h>
#include <stdint.h>

#define RECORDING_SUFFIX ".tape"
#define RECORDING_MAGIC  "barnabas tape 9\n"

enum {
    RECORDING_MAGIC_BYTES = 16,
    /* Header layout: compressed size (4 bytes), uncompressed size (4), CRC (4), timestamp (8),
     * keyframe flag (1) and padding (3). */
    RECORDING_HEADER_BYTES = 24,
    RECORDING_WINDOW_LOG = 27, /* The zstd window must hold a snapshot and its dictionary. */
    RECORDING_MAX_CHAIN = 1024 /* The maximum distance from a snapshot back to its keyframe. */
};

struct recording_header {
    uint32_t compressed_bytes;
    uint32_t uncompressed_bytes;
    uint32_t crc; /* CRC32C of the compressed bytes. */
    int64_t taken_ms;
    bool keyframe; /* The snapshot was compressed without a dictionary. */
};

/* Parses a snapshot header. Returns false if it is malformed. */
bool recording_header_read(const uint8_t in[RECORDING_HEADER_BYTES], struct recording_header *h);

#endif
