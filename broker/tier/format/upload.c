/* Uploads a local segment as three objects.
 *
 * Happy path: the store pulls the segment batch by batch through the segment checker, so the file
 * is read once, and what is checked is what is sent. The indexes and the manifest follow.
 *
 * Failure modes: a damaged batch ends the put before the object exists. The indexes
 * are prepared first, so a problem with them costs no upload. */
#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/segment_checker.h"
#include "broker/tier/format/manifest.h"
#include "common/base/crc32c.h"

/* Yields the bytes of consecutive pieces, which `next` stores in `rest` on demand. */
struct piece_stream {
    enum err (*next)(struct piece_stream *stream, struct err_text *text);
    struct slice rest;
};

struct batch_stream {
    struct piece_stream pieces;
    const struct remote_upload *upload;
    struct segment_checker checker;
    bool failed;
};

struct encrypted_stream {
    struct piece_stream pieces;
    struct piece_stream *plaintext;
    const struct remote_manifest *manifest;
    int32_t next_chunk;
    struct bytes block;
};

static enum err read_pieces(void *ctx, uint8_t *to, size_t size, struct err_text *text)
{
    struct piece_stream *stream = ctx;
    while (size > 0) {
        RETURN_IF_ERROR(stream->rest.size == 0 ? stream->next(stream, text) : ERR_NONE);
        size_t taken = size < stream->rest.size ? size : stream->rest.size;
        to = mempcpy(to, stream->rest.data, taken);
        size -= taken;
        stream->rest.data += taken;
        stream->rest.size -= taken;
    }
    return ERR_NONE;
}

static enum err next_batch(struct piece_stream *pieces, struct err_text *text)
{
    struct batch_stream *stream = CONTAINER_OF(pieces, struct batch_stream, pieces);
    if (stream->upload->file == NULL) {
        enum err e = stream->upload->read_batches(stream->upload->ctx, &pieces->rest, text);
        stream->failed = e != ERR_NONE;
        return e;
    }
    struct scanned_batch found;
    enum err e = segment_checker_next_intact(&stream->checker, &found, text);
    if (e != ERR_NONE) {
        stream->failed = true;
        err_wrap(text, "local segment %020" PRId64 ".log", stream->checker.context.base_offset);
        return e;
    }
    pieces->rest = (struct slice){.data = found.bytes, .size = found.batch.size};
    return ERR_NONE;
}

static enum err next_encrypted_chunk(struct piece_stream *pieces, struct err_text *text)
{
    struct encrypted_stream *stream = CONTAINER_OF(pieces, struct encrypted_stream, pieces);
    int32_t chunk = stream->next_chunk++;
    size_t size = (size_t)(manifest_chunk_position(stream->manifest, chunk + 1) -
                           manifest_chunk_position(stream->manifest, chunk));
    stream->block.size = 0;
    uint8_t *block = bytes_extend(&stream->block, size);
    pieces->rest = (struct slice){.data = block, .size = size};
    RETURN_IF_ERROR(read_pieces(stream->plaintext, block + ENCRYPTION_IV_BYTES,
                                size - ENCRYPTION_OVERHEAD_BYTES, text));
    return encryption_encrypt(&stream->manifest->key, block, size, text);
}

static enum err put_log(const struct remote_call *call, const char *key,
                        const struct remote_upload *upload, const struct remote_manifest *manifest,
                        const struct epochs *epochs, bool *file_failed, struct err_text *text)
{
    struct segment_context context = {.base_offset = upload->location.start_offset,
                                      .end_offset = upload->end_offset + 1,
                                      .epochs = epochs,
                                      .epochs_end_offset = upload->end_offset + 1};
    struct batch_stream batches = {.pieces.next = next_batch, .upload = upload};
    if (upload->file != NULL) {
        segment_checker_init(&batches.checker, call->objects.fs, upload->file, upload->position,
                             upload->position + upload->size, &context);
    }
    batches.checker.next_offset = context.base_offset;
    struct encrypted_stream encrypted = {
        .pieces.next = next_encrypted_chunk, .plaintext = &batches.pieces, .manifest = manifest};
    struct object_source source = {
        .size = manifest_chunk_position(manifest, manifest_chunk_count(manifest)),
        .read = read_pieces,
        .ctx = manifest->encrypted ? &encrypted.pieces : &batches.pieces};
    enum err e = object_store_put(&call->objects, key, &source, text);
    *file_failed = batches.failed;
    segment_checker_free(&batches.checker);
    bytes_free(&encrypted.block);
    return e;
}

/* Builds the indexes object in the empty `out`, and lists its parts in the manifest. */
static enum err encode_indexes(const struct remote_upload *upload, struct remote_manifest *manifest,
                               struct bytes *out, struct err_text *text)
{
    enum err e = ERR_NONE;
    for (enum remote_index i = 0; e == ERR_NONE && i < REMOTE_INDEXES; i++) {
        struct slice content = upload->indexes[i];
        struct manifest_index *index = &manifest->indexes[i];
        if (content.size > REMOTE_INDEX_MAX_BYTES) {
            err_set(text, "the segment's %s index has %zu bytes, but the limit is %d",
                    manifest_index_name(i), content.size, REMOTE_INDEX_MAX_BYTES);
            return ERR_UNSUPPORTED;
        }
        index->position = (int32_t)out->size;
        if (content.size == 0) {
            continue;
        }
        size_t size = content.size + (manifest->encrypted ? ENCRYPTION_OVERHEAD_BYTES : 0);
        uint8_t *block = bytes_extend(out, size);
        memcpy(block + (manifest->encrypted ? ENCRYPTION_IV_BYTES : 0), content.data, content.size);
        e = manifest->encrypted ? encryption_encrypt(&manifest->key, block, size, text) : ERR_NONE;
        index->size = (int32_t)size;
        index->crc = e == ERR_NONE ? crc32c(block, size) : 0;
    }
    return e;
}

static enum err put_objects(const struct remote_call *call, const struct remote_upload *upload,
                            bool *file_failed, const char *key_pair_id,
                            struct remote_manifest *manifest, struct manifest_wrapped_key *wrapped,
                            struct epochs *epochs, struct err_text *text)
{
    LOCAL_BYTES(indexes);
    LOCAL_BYTES(json);
    char keys[REMOTE_OBJECT_MANIFEST + 1][OBJECT_KEY_MAX_BYTES + 1];
    struct slice checkpoint = upload->indexes[REMOTE_INDEX_LEADER_EPOCH];
    RETURN_IF_ERROR(epochs_parse(checkpoint.data, checkpoint.size, epochs, text));
    for (enum remote_object i = 0; i <= REMOTE_OBJECT_MANIFEST; i++) {
        RETURN_IF_ERROR(remote_objects_key(call->config, &upload->location, i, keys[i], text));
    }
    if (key_pair_id != NULL) {
        snprintf(wrapped->key_pair_id, sizeof wrapped->key_pair_id, "%s", key_pair_id);
        RETURN_IF_ERROR(encryption_generate_key(call, wrapped->key_pair_id, &manifest->key,
                                                &wrapped->secret, text));
    }
    RETURN_IF_ERROR(encode_indexes(upload, manifest, &indexes, text));
    RETURN_IF_ERROR(
        put_log(call, keys[REMOTE_OBJECT_LOG], upload, manifest, epochs, file_failed, text));
    RETURN_IF_ERROR(object_store_put_bytes(&call->objects, keys[REMOTE_OBJECT_INDEXES],
                                           indexes.data, indexes.size, text));
    for (enum remote_object i = 0; i < REMOTE_OBJECT_MANIFEST; i++) {
        struct object_stat stat = {0};
        RETURN_IF_ERROR(object_store_stat(&call->objects, keys[i], &stat, text));
        manifest->store_checksums[i] = stat.checksum;
    }
    RETURN_IF_ERROR(remote_manifest_format(manifest, wrapped, upload, epochs, &json, text));
    return object_store_put_bytes(&call->objects, keys[REMOTE_OBJECT_MANIFEST], json.data,
                                  json.size, text);
}

enum err remote_objects_upload(const struct remote_call *call, const struct remote_upload *upload,
                               bool *file_failed, struct err_text *text)
{
    ASSERT(upload->size >= 0 && upload->end_offset >= upload->location.start_offset);
    const char *key_pair_id = call->config->encryption_key_pair_id;
    struct remote_manifest manifest = {.segment_bytes = upload->size,
                                       .chunk_bytes = call->config->chunk_bytes,
                                       .encrypted = key_pair_id != NULL,
                                       .has_checksums = true};
    if (remote_manifest_alignment(&manifest) > REMOTE_CHUNK_MAX_BYTES) {
        manifest.chunk_bytes = REMOTE_CHUNK_MAX_BYTES;
    }
    struct manifest_wrapped_key wrapped = {0};
    struct epochs epochs = {0};
    *file_failed = false;

    enum err e =
        put_objects(call, upload, file_failed, key_pair_id, &manifest, &wrapped, &epochs, text);
    encryption_erase_key(&manifest.key);
    bytes_free(&wrapped.secret);
    epochs_free(&epochs);
    return e;
}
