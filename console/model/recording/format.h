/* format: what the recorder writes and the tape reads round each snapshot. */
#ifndef CONSOLE_MODEL_RECORDING_FORMAT_H
#define CONSOLE_MODEL_RECORDING_FORMAT_H

#include <stdbool.h>
#include <stdint.h>

#define TAPE_SUFFIX ".tape"
#define TAPE_KIND   "barnabas tape 9\n"

enum {
    TAPE_KIND_BYTES = 16,
    TAPE_HEADER_BYTES = 24, /* packed, flat, crc: 4 each; taken: 8; key: 1; three of nothing */
    TAPE_WINDOW_LOG = 27,   /* holds a snapshot and its dictionary */
    TAPE_MAX_CHAIN = 1024   /* what a reader follows back at most */
};

struct tape_header {
    uint32_t packed_bytes;
    uint32_t flat_bytes;
    uint32_t crc; /* of the packed bytes */
    int64_t taken_ms;
    bool key; /* has no dictionary */
};

/* False when it cannot be one. */
bool tape_header_read(const uint8_t in[TAPE_HEADER_BYTES], struct tape_header *h);

#endif
