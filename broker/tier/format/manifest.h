/* The manifest of a remote segment: a JSON document that says how the other two objects are
 * encoded, and where each index is. */
#pragma once

#include "broker/log/format/format.h"
#include "broker/tier/format/encryption.h"

enum { MANIFEST_MAX_BYTES = 4 << 20, MANIFEST_CHUNKS_MAX = 1 << 20 /* if compressed */ };

/* The stored bytes of one index, within the indexes object. */
struct manifest_index {
    int32_t position;
    int32_t size;
    uint32_t crc; /* CRC-32C; valid if has_checksums is set */
};

struct remote_manifest {
    int32_t segment_bytes;
    int32_t chunk_bytes; /* The original size of every chunk but the last. */
    bool compressed;
    bool encrypted;
    bool has_checksums;
    bool is_assumed; /* The real manifest is unreadable, so the indexes cannot be located. */
    /* object_stat.checksum of the other two objects after their upload, or 0. */
    uint32_t store_checksums[REMOTE_OBJECT_MANIFEST];
    struct data_key key; /* Valid if `encrypted` is set. */
    struct manifest_index indexes[REMOTE_INDEXES];
    uint32_t chunk_ends[]; /* Only if `compressed` is set: where each stored chunk ends. */
};

/* A data key in the form that a manifest holds. */
struct manifest_wrapped_key {
    char key_pair_id[256];
    struct bytes secret;
};

/* Returns the index's name in the manifest. */
const char *manifest_index_name(enum remote_index index);
int32_t manifest_chunk_count(const struct remote_manifest *manifest);
/* Returns the position of a chunk in the log object, or the object's size for the chunk count. */
int64_t manifest_chunk_position(const struct remote_manifest *manifest, int32_t chunk);

/* Parses and checks an untrusted manifest. Returns ERR_CORRUPT or ERR_UNSUPPORTED, or sets *out.
 * For an encrypted segment, it leaves key.secret to be unwrapped from *wrapped. The caller frees
 * wrapped->secret, also after an error. */
enum err remote_manifest_parse(const void *data, size_t size, struct remote_manifest **out,
                               struct manifest_wrapped_key *wrapped, struct err_text *text);
/* Appends the manifest of an uncompressed segment with checksums to `out`. `epochs` is the content
 * of the upload's leader epoch index. */
enum err remote_manifest_format(const struct remote_manifest *manifest,
                                const struct manifest_wrapped_key *wrapped,
                                const struct remote_upload *upload, const struct epochs *epochs,
                                struct bytes *out, struct err_text *text);
