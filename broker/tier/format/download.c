/* Reads the manifest, the records and the indexes of a remote segment.
 *
 * Happy path: a plain range goes from the store straight into the caller's array. Otherwise the
 * chunks that overlap the range are downloaded together, and then decrypted and decompressed.
 *
 * Failure modes: an object that is too short, or whose bytes do not decode, is reported as damaged
 * with its key. The store's own errors already name the key. */
#include <zstd.h>

#include "broker/tier/format/manifest.h"
#include "common/base/crc32c.h"
#include "common/base/printable.h"

/* Puts the key and the remedy before the cause in `text`. */
static enum err name_object(enum err e, const char *key, struct err_text *text)
{
    if (e == ERR_CORRUPT) {
        err_wrap(
            text,
            "object %s is damaged (restore it from an earlier version or a copy of the bucket)",
            key);
    } else if (e != ERR_NONE) {
        err_wrap(text, "cannot read object %s", key);
    }
    if (e != ERR_NONE && text != NULL) {
        printable_replace(text->text);
    }
    return e;
}

static enum err get_exactly(const struct remote_call *call, const char *key, int64_t at,
                            size_t size, struct bytes *out, struct err_text *text)
{
    size_t old_size = out->size;
    enum err e = object_store_get(&call->objects, key, at, size, out, text);
    if (e == ERR_NONE && out->size - old_size < size) {
        out->size = old_size;
        err_set(text, "it has fewer than the %" PRId64 " bytes that its manifest requires",
                at + (int64_t)size);
        return name_object(ERR_CORRUPT, key, text);
    }
    return e;
}

enum err remote_objects_read_manifest(const struct remote_call *call,
                                      const struct remote_location *location, int32_t segment_bytes,
                                      struct remote_manifest **out, struct err_text *text)
{
    char key[OBJECT_KEY_MAX_BYTES + 1];
    LOCAL_BYTES(json);
    *out = NULL;
    RETURN_IF_ERROR(remote_objects_key(call->config, location, REMOTE_OBJECT_MANIFEST, key, text));
    RETURN_IF_ERROR(object_store_get(&call->objects, key, 0, MANIFEST_MAX_BYTES + 1, &json, text));
    struct manifest_wrapped_key wrapped = {0};
    struct remote_manifest *manifest;
    enum err e = remote_manifest_parse(json.data, json.size, &manifest, &wrapped, text);
    if (e == ERR_NONE && manifest->segment_bytes != segment_bytes) {
        err_set(text,
                "it gives the segment's size as %" PRId32 " bytes, but the metadata has %" PRId32,
                manifest->segment_bytes, segment_bytes);
        e = ERR_CORRUPT;
    }
    if (e == ERR_NONE && manifest->encrypted) {
        e = encryption_unwrap_key(call, wrapped.key_pair_id, &wrapped.secret, &manifest->key, text);
    }
    if (e == ERR_NONE) {
        *out = manifest;
    } else {
        remote_manifest_free(manifest);
    }
    bytes_free(&wrapped.secret);
    return name_object(e, key, text);
}

struct remote_manifest *remote_objects_assume_manifest(const struct remote_call *call,
                                                       const struct remote_location *location,
                                                       int32_t segment_bytes)
{
    struct remote_manifest plain = {
        .segment_bytes = segment_bytes, .chunk_bytes = INT32_MAX, .is_assumed = true};
    bool was_rewritten = false;
    bool lacks_checksum;
    return remote_objects_check(call, location, &plain, &was_rewritten, &lacks_checksum, NULL) ==
                   ERR_NONE
               ? mem_dup(&plain, sizeof plain)
               : NULL;
}

bool remote_manifest_is_assumed(const struct remote_manifest *manifest)
{
    return manifest->is_assumed;
}

/* Decodes the stored form of a chunk, which it may overwrite. The `original_size` bytes at
 * *original are then within `stored` or `scratch`. */
static enum err decode_chunk(const struct remote_manifest *manifest, uint8_t *stored, size_t size,
                             size_t original_size, struct bytes *scratch, const uint8_t **original,
                             struct err_text *text)
{
    if (manifest->encrypted) {
        RETURN_IF_ERROR(encryption_decrypt(&manifest->key, stored, size, text));
        stored += ENCRYPTION_IV_BYTES;
        size -= ENCRYPTION_OVERHEAD_BYTES;
    }
    if (manifest->compressed) {
        scratch->size = 0;
        size = ZSTD_decompress(bytes_extend(scratch, original_size), original_size, stored, size);
        stored = scratch->data;
    }
    if (size != original_size) {
        return ERR_FAIL(text, ERR_CORRUPT, "the bytes do not decompress: %s",
                        ZSTD_isError(size) ? ZSTD_getErrorName(size) : "the result is too short");
    }
    *original = stored;
    return ERR_NONE;
}

static enum err read_chunks(const struct remote_call *call, const char *key,
                            const struct remote_manifest *manifest, int32_t at, int32_t end,
                            struct bytes *out, struct err_text *text)
{
    int32_t first = at / manifest->chunk_bytes;
    int32_t last = (end - 1) / manifest->chunk_bytes;
    int64_t base = manifest_chunk_position(manifest, first);
    size_t old_size = out->size;
    LOCAL_BYTES(stored);
    LOCAL_BYTES(scratch);
    size_t stored_size = (size_t)(manifest_chunk_position(manifest, last + 1) - base);
    enum err e = get_exactly(call, key, base, stored_size, &stored, text);
    for (int32_t chunk = first; e == ERR_NONE && chunk <= last; chunk++) {
        int64_t position = manifest_chunk_position(manifest, chunk);
        size_t size = (size_t)(manifest_chunk_position(manifest, chunk + 1) - position);
        int32_t chunk_at = chunk * manifest->chunk_bytes;
        int32_t left = manifest->segment_bytes - chunk_at;
        int32_t original_size = left < manifest->chunk_bytes ? left : manifest->chunk_bytes;
        const uint8_t *original = NULL;
        e = decode_chunk(manifest, stored.data + (position - base), size, (size_t)original_size,
                         &scratch, &original, text);
        if (e == ERR_NONE) {
            int32_t from = chunk == first ? at - chunk_at : 0;
            int32_t to = chunk == last ? end - chunk_at : original_size;
            bytes_append(out, original + from, (size_t)(to - from));
        } else {
            out->size = old_size;
            err_wrap(text, "chunk %" PRId32 " at position %" PRId64, chunk, position);
            name_object(e, key, text);
        }
    }
    return e;
}

enum err remote_objects_read_log(const struct remote_call *call,
                                 const struct remote_location *location,
                                 const struct remote_manifest *manifest, int32_t at, int32_t size,
                                 struct bytes *out, struct err_text *text)
{
    ASSERT(at >= 0 && size > 0 && size <= manifest->segment_bytes - at);
    char key[OBJECT_KEY_MAX_BYTES + 1];
    RETURN_IF_ERROR(remote_objects_key(call->config, location, REMOTE_OBJECT_LOG, key, text));
    return manifest->compressed || manifest->encrypted
               ? read_chunks(call, key, manifest, at, at + size, out, text)
               : get_exactly(call, key, at, (size_t)size, out, text);
}

/* Verifies the stored index that begins at position `at` of `out`, and decrypts it in place. */
static enum err decode_index(const struct remote_manifest *manifest,
                             const struct manifest_index *index, struct bytes *out, size_t at,
                             struct err_text *text)
{
    size_t size = out->size - at;
    if (manifest->has_checksums && (size > 0 ? crc32c(out->data + at, size) : 0) != index->crc) {
        return ERR_FAIL(text, ERR_CORRUPT, "the bytes do not match the checksum in the manifest");
    }
    if (!manifest->encrypted || size == 0) {
        return ERR_NONE;
    }
    uint8_t *block = out->data + at;
    enum err e = encryption_decrypt(&manifest->key, block, size, text);
    if (e == ERR_NONE) {
        memmove(block, block + ENCRYPTION_IV_BYTES, size - ENCRYPTION_OVERHEAD_BYTES);
        out->size -= ENCRYPTION_OVERHEAD_BYTES;
    }
    return e;
}

enum err remote_objects_read_index(const struct remote_call *call,
                                   const struct remote_location *location,
                                   const struct remote_manifest *manifest, enum remote_index index,
                                   struct bytes *out, struct err_text *text)
{
    const struct manifest_index *stored = &manifest->indexes[index];
    size_t old_size = out->size;
    char key[OBJECT_KEY_MAX_BYTES + 1];
    enum err e = remote_objects_key(call->config, location, REMOTE_OBJECT_INDEXES, key, text);
    if (e == ERR_NONE && manifest->is_assumed) {
        err_set(text, "its manifest is missing or damaged");
        return name_object(ERR_NOT_FOUND, key, text);
    }
    if (e == ERR_NONE && remote_manifest_index_bytes(manifest, index) > REMOTE_INDEX_MAX_BYTES) {
        err_set(text, "the %s index has %" PRId32 " bytes, but the limit is %d",
                manifest_index_name(index), stored->size, REMOTE_INDEX_MAX_BYTES);
        return name_object(ERR_UNSUPPORTED, key, text);
    }
    if (e == ERR_NONE && stored->size > 0) {
        e = get_exactly(call, key, stored->position, (size_t)stored->size, out, text);
    }
    RETURN_IF_ERROR(e);
    e = decode_index(manifest, stored, out, old_size, text);
    if (e != ERR_NONE) {
        out->size = old_size;
        err_wrap(text, "the %s index", manifest_index_name(index));
    }
    return name_object(e, key, text);
}

static int64_t object_bytes(const struct remote_manifest *manifest, enum remote_object object)
{
    int64_t sizes[REMOTE_OBJECT_MANIFEST] = {
        [REMOTE_OBJECT_LOG] = manifest_chunk_position(manifest, manifest_chunk_count(manifest))};
    for (enum remote_index i = 0; i < REMOTE_INDEXES; i++) {
        sizes[REMOTE_OBJECT_INDEXES] += manifest->indexes[i].size;
    }
    return sizes[object];
}

enum err remote_manifest_check_size(const struct remote_manifest *manifest,
                                    enum remote_object object, const char *key, int64_t size,
                                    struct err_text *text)
{
    if (size != object_bytes(manifest, object)) {
        err_set(text, "it has %" PRId64 " bytes, but its manifest requires %" PRId64, size,
                object_bytes(manifest, object));
        return name_object(ERR_CORRUPT, key, text);
    }
    return ERR_NONE;
}

enum err remote_objects_check(const struct remote_call *call,
                              const struct remote_location *location,
                              const struct remote_manifest *manifest, bool *was_rewritten,
                              bool *lacks_checksum, struct err_text *text)
{
    *was_rewritten = false;
    *lacks_checksum = false;
    for (enum remote_object i = 0; i < REMOTE_OBJECT_MANIFEST; i++) {
        if (object_bytes(manifest, i) == 0) {
            continue; /* Reads never ask for an empty object. */
        }
        char key[OBJECT_KEY_MAX_BYTES + 1];
        struct object_stat stat;
        RETURN_IF_ERROR(remote_objects_key(call->config, location, i, key, text));
        RETURN_IF_ERROR(object_store_stat(&call->objects, key, &stat, text));
        RETURN_IF_ERROR(remote_manifest_check_size(manifest, i, key, stat.size, text));
        uint32_t expected = manifest->store_checksums[i];
        *was_rewritten |= expected != 0 && stat.checksum != 0 && stat.checksum != expected;
        *lacks_checksum |= expected == 0 || stat.checksum == 0;
    }
    return ERR_NONE;
}
