/* Parses and formats the manifests of remote segments.
 *
 * Failure modes: a manifest has no checksum, so the parser accepts only values that agree with each
 * other. Every size that leads to an allocation is bounded here. */
#include "broker/tier/format/manifest.h"

#include <jansson.h>
#include <zstd.h>

#include "common/base/base64.h"
#include "common/base/printable.h"

/* The plug-in rejects unknown fields anywhere in a manifest, except within this object, which it
 * writes but never reads. The checksums are therefore stored there. */
#define METADATA_FIELD  "remoteLogSegmentMetadata"
#define CHECKSUMS_FIELD "barnabasIndexCrc32c"
#define ETAGS_FIELD     "barnabasETagCrc32c"

const char *manifest_index_name(enum remote_index index)
{
    static const char *const NAMES[REMOTE_INDEXES] = {
        [REMOTE_INDEX_OFFSET] = "offset",
        [REMOTE_INDEX_TIME] = "timestamp",
        [REMOTE_INDEX_PRODUCER_SNAPSHOT] = "producerSnapshot",
        [REMOTE_INDEX_LEADER_EPOCH] = "leaderEpoch",
        [REMOTE_INDEX_TRANSACTION] = "transaction",
    };
    return NAMES[index];
}

static int32_t overhead_bytes(const struct remote_manifest *manifest)
{
    return manifest->encrypted ? ENCRYPTION_OVERHEAD_BYTES : 0;
}

int32_t manifest_chunk_count(const struct remote_manifest *manifest)
{
    return (int32_t)(((int64_t)manifest->segment_bytes + manifest->chunk_bytes - 1) /
                     manifest->chunk_bytes);
}

int64_t manifest_chunk_position(const struct remote_manifest *manifest, int32_t chunk)
{
    ASSERT(chunk >= 0 && chunk <= manifest_chunk_count(manifest));
    if (manifest->compressed) {
        return chunk > 0 ? manifest->chunk_ends[chunk - 1] : 0;
    }
    int64_t original = (int64_t)chunk * manifest->chunk_bytes;
    return (original < manifest->segment_bytes ? original : manifest->segment_bytes) +
           (int64_t)chunk * overhead_bytes(manifest);
}

void remote_manifest_free(struct remote_manifest *manifest)
{
    if (manifest != NULL) {
        encryption_erase_key(&manifest->key);
        mem_free(manifest);
    }
}

size_t remote_manifest_memory_bytes(const struct remote_manifest *manifest)
{
    size_t ends = manifest->compressed ? (size_t)manifest_chunk_count(manifest) : 0;
    return sizeof *manifest + ends * sizeof manifest->chunk_ends[0];
}

int32_t remote_manifest_alignment(const struct remote_manifest *manifest)
{
    return manifest->compressed || manifest->encrypted ? manifest->chunk_bytes : 1;
}

int32_t remote_manifest_index_bytes(const struct remote_manifest *manifest, enum remote_index index)
{
    int32_t stored = manifest->indexes[index].size;
    return stored > 0 ? stored - overhead_bytes(manifest) : 0;
}

static enum err invalid_field(const char *name, struct err_text *text)
{
    return ERR_FAIL(text, ERR_CORRUPT, "the field '%s' is missing or invalid", name);
}

/* Returns a field that is an integer from 0 to `max`, or else -1. `object` may be NULL. */
static int64_t get_number(const json_t *object, const char *name, int64_t max)
{
    const json_t *value = json_object_get(object, name);
    int64_t number = json_is_integer(value) ? json_integer_value(value) : -1;
    return number >= 0 && number <= max ? number : -1;
}

/* Returns "" unless the field is a string. */
static const char *get_string(const json_t *object, const char *name)
{
    const char *value = json_string_value(json_object_get(object, name));
    return value != NULL ? value : "";
}

static enum err parse_encryption(const json_t *encryption, struct remote_manifest *manifest,
                                 struct manifest_wrapped_key *wrapped, struct err_text *text)
{
    const char *data_key = get_string(encryption, "dataKey");
    size_t id_size = strcspn(data_key, ":");
    if (data_key[id_size] != ':' || id_size >= sizeof wrapped->key_pair_id ||
        !base64_append_decoded(&wrapped->secret, data_key + id_size + 1)) {
        return invalid_field("dataKey", text);
    }
    snprintf(wrapped->key_pair_id, id_size + 1, "%s", data_key);
    printable_replace(wrapped->key_pair_id);
    LOCAL_BYTES(aad);
    bool valid = base64_append_decoded(&aad, get_string(encryption, "aad")) &&
                 aad.size == sizeof manifest->key.aad;
    if (valid) {
        memcpy(manifest->key.aad, aad.data, aad.size);
    }
    return valid ? ERR_NONE : invalid_field("aad", text);
}

static enum err parse_indexes(const json_t *root, struct remote_manifest *manifest,
                              struct err_text *text)
{
    const json_t *indexes = json_object_get(root, "segmentIndexes");
    const json_t *checksums =
        json_object_get(json_object_get(root, METADATA_FIELD), CHECKSUMS_FIELD);
    manifest->has_checksums = checksums != NULL;
    const json_t *etags = json_object_get(json_object_get(root, METADATA_FIELD), ETAGS_FIELD);
    for (size_t i = 0; i < REMOTE_OBJECT_MANIFEST; i++) {
        manifest->store_checksums[i] = (uint32_t)json_integer_value(json_array_get(etags, i));
    }
    for (enum remote_index i = 0; i < REMOTE_INDEXES; i++) {
        const char *name = manifest_index_name(i);
        const json_t *index = json_object_get(indexes, name);
        bool absent = i == REMOTE_INDEX_TRANSACTION && json_is_null(index);
        int64_t position = absent ? 0 : get_number(index, "position", INT32_MAX);
        int64_t size = absent ? 0 : get_number(index, "size", INT32_MAX);
        int64_t crc = checksums != NULL ? get_number(checksums, name, UINT32_MAX) : 0;
        if (position < 0 || size < 0 || crc < 0 || (size > 0 && size < overhead_bytes(manifest))) {
            return invalid_field(name, text);
        }
        manifest->indexes[i] =
            (struct manifest_index){(int32_t)position, (int32_t)size, (uint32_t)crc};
    }
    return ERR_NONE;
}

/* Reads the sizes of the compressed chunks. All but the last are differences from a base. */
static bool decode_chunk_sizes(struct wire_in in, struct remote_manifest *manifest)
{
    int32_t count = manifest_chunk_count(manifest);
    bool valid = wire_get_i32(&in) == count;
    uint32_t base = count > 1 ? wire_get_u32(&in) : 0;
    size_t width = count > 1 ? (uint8_t)wire_get_i8(&in) : 4;
    uint64_t max_size =
        ZSTD_compressBound((size_t)manifest->chunk_bytes) + ENCRYPTION_OVERHEAD_BYTES;
    uint64_t end = 0;
    valid = valid && width >= 1 && width <= 4;
    for (int32_t i = 0; valid && i < count; i++) {
        if (i == count - 1) {
            base = 0;
            width = 4;
        }
        const uint8_t *value = wire_get_raw(&in, width);
        uint64_t size = value != NULL ? base + wire_load_be(value, width) : 0;
        end += size;
        valid = size > 0 && size <= max_size && end <= UINT32_MAX;
        manifest->chunk_ends[i] = (uint32_t)end;
    }
    return valid && in.error == ERR_NONE && wire_in_left(&in) == 0;
}

static enum err parse_variable_chunks(const json_t *chunks, struct remote_manifest *manifest,
                                      struct err_text *text)
{
    LOCAL_BYTES(frame);
    size_t capacity = 9 + 4 * (size_t)manifest_chunk_count(manifest);
    AUTO_FREE uint8_t *sizes = mem_alloc(capacity);
    bool valid = base64_append_decoded(&frame, get_string(chunks, "transformedChunks"));
    size_t size = valid ? ZSTD_decompress(sizes, capacity, frame.data, frame.size) : 0;
    valid = valid && !ZSTD_isError(size) && decode_chunk_sizes(wire_in_of(sizes, size), manifest);
    return valid ? ERR_NONE : invalid_field("transformedChunks", text);
}

/* Parses the fields that determine the size of the struct. */
static enum err parse_layout(const json_t *root, const json_t *chunks,
                             struct remote_manifest *layout, struct err_text *text)
{
    const char *version = get_string(root, "version");
    const json_t *compression = json_object_get(root, "compression");
    *layout = (struct remote_manifest){
        .segment_bytes = (int32_t)get_number(chunks, "originalFileSize", INT32_MAX),
        .chunk_bytes = (int32_t)get_number(chunks, "originalChunkSize", INT32_MAX),
        .compressed = json_is_true(compression),
        .encrypted = json_is_object(json_object_get(root, "encryption"))};
    if (version[0] == '\0' || !json_is_boolean(compression)) {
        return invalid_field(version[0] == '\0' ? "version" : "compression", text);
    }
    if (strcmp(version, "1") != 0) {
        err_set(text, "the version is not 1; a newer plug-in may have written it");
        return ERR_UNSUPPORTED;
    }
    if (layout->segment_bytes < 0 || layout->chunk_bytes <= 0 ||
        strcmp(get_string(chunks, "type"), layout->compressed ? "variable" : "fixed") != 0) {
        return invalid_field("chunkIndex", text);
    }
    if (!layout->compressed && get_number(chunks, "transformedChunkSize", INT32_MAX) !=
                                   (int64_t)layout->chunk_bytes + overhead_bytes(layout)) {
        return invalid_field("transformedChunkSize", text);
    }
    /* No chunk is larger than its segment, whatever rsm.config.chunk.size was. */
    if (layout->segment_bytes > 0 && layout->chunk_bytes > layout->segment_bytes) {
        layout->chunk_bytes = layout->segment_bytes;
    }
    if (remote_manifest_alignment(layout) > REMOTE_CHUNK_MAX_BYTES ||
        (layout->compressed && manifest_chunk_count(layout) > MANIFEST_CHUNKS_MAX)) {
        return ERR_FAIL(text, ERR_UNSUPPORTED,
                        "the segment has %" PRId32 " chunks of %" PRId32
                        " bytes, but the limits are %d chunks and %d bytes",
                        manifest_chunk_count(layout), layout->chunk_bytes, MANIFEST_CHUNKS_MAX,
                        REMOTE_CHUNK_MAX_BYTES);
    }
    return ERR_NONE;
}

/* Returns an upper bound on the number of values in a JSON document. */
static size_t count_values(const char *json, size_t size)
{
    return 1 + ARRAY_SUM(size_t, c, json, size, *c == ',' || *c == '[' || *c == '{');
}

enum err remote_manifest_parse(const void *data, size_t size, struct remote_manifest **out,
                               struct manifest_wrapped_key *wrapped, struct err_text *text)
{
    *out = NULL;
    if (size > MANIFEST_MAX_BYTES) {
        err_set(text, "the size exceeds the limit of %d bytes", MANIFEST_MAX_BYTES);
        return ERR_UNSUPPORTED;
    }
    /* The parser needs hundreds of bytes for a value. Only a segment's leader epochs add values. */
    enum { VALUES_MAX = 100000 };
    if (count_values(data, size) > VALUES_MAX) {
        err_set(text, "the number of JSON values exceeds the limit of %d", VALUES_MAX);
        return ERR_UNSUPPORTED;
    }
    json_error_t error;
    json_t *root = json_loadb(size > 0 ? data : "", size, JSON_REJECT_DUPLICATES, &error);
    if (root == NULL) {
        err_set(text, "the JSON is malformed at byte %d of %zu", error.position, size);
        return ERR_CORRUPT;
    }
    const json_t *chunks = json_object_get(root, "chunkIndex");
    struct remote_manifest layout;
    struct remote_manifest *manifest = NULL;
    enum err e = parse_layout(root, chunks, &layout, text);
    if (e == ERR_NONE) {
        manifest = mem_alloc(remote_manifest_memory_bytes(&layout));
        *manifest = layout;
        e = parse_indexes(root, manifest, text);
    }
    if (e == ERR_NONE && manifest->compressed) {
        e = parse_variable_chunks(chunks, manifest, text);
    }
    if (e == ERR_NONE && manifest->encrypted) {
        e = parse_encryption(json_object_get(root, "encryption"), manifest, wrapped, text);
    }
    json_decref(root);
    if (e != ERR_NONE) {
        remote_manifest_free(manifest);
        return e;
    }
    *out = manifest;
    return ERR_NONE;
}

/* Returns `prefix` followed by the base64 form of `data`. */
static json_t *base64_string(const char *prefix, const uint8_t *data, size_t size)
{
    LOCAL_BYTES(encoded);
    base64_append(&encoded, data, size);
    return json_sprintf("%s%s%s", prefix, prefix[0] != '\0' ? ":" : "", encoded.data);
}

/* No broker needs these fields, but they let a tool rebuild lost metadata from the objects. */
static json_t *format_metadata(const struct remote_upload *upload, const struct epochs *epochs)
{
    const struct remote_location *at = &upload->location;
    json_t *segment_epochs = json_object();
    for (size_t i = 0; i < epochs->count; i++) {
        int64_t start = epochs->entries[i].start_offset;
        if (start <= upload->end_offset &&
            (i + 1 == epochs->count || epochs->entries[i + 1].start_offset > at->start_offset)) {
            char epoch[16];
            snprintf(epoch, sizeof epoch, "%" PRId32, epochs->entries[i].epoch);
            json_object_set_new(segment_epochs, epoch,
                                json_integer(start > at->start_offset ? start : at->start_offset));
        }
    }
    char segment_id[UUID_TEXT_BYTES];
    json_t *id =
        json_pack("{s:{s:s, s:{s:s, s:i}}, s:s}", "topicIdPartition", "topicId",
                  UUID_TEXT(&at->topic_id), "topicPartition", "topic", at->topic, "partition",
                  at->partition, "id", uuid_format(&at->segment_id, segment_id));
    return json_pack("{s:o, s:I, s:I, s:I, s:i, s:I, s:o}", "remoteLogSegmentId", id, "startOffset",
                     (json_int_t)at->start_offset, "endOffset", (json_int_t)upload->end_offset,
                     "maxTimestampMs", (json_int_t)upload->max_timestamp_ms, "brokerId",
                     upload->broker_id, "eventTimestampMs", (json_int_t)upload->event_timestamp_ms,
                     "segmentLeaderEpochs", segment_epochs);
}

static int append_json(const char *data, size_t size, void *out)
{
    bytes_append(out, data, size);
    return 0;
}

enum err remote_manifest_format(const struct remote_manifest *manifest,
                                const struct manifest_wrapped_key *wrapped,
                                const struct remote_upload *upload, const struct epochs *epochs,
                                struct bytes *out, struct err_text *text)
{
    ASSERT(!manifest->compressed && manifest->has_checksums);
    int32_t count = manifest_chunk_count(manifest);
    int64_t last_size = manifest_chunk_position(manifest, count) -
                        manifest_chunk_position(manifest, count > 0 ? count - 1 : 0);
    json_t *chunks =
        json_pack("{s:s, s:i, s:i, s:i, s:i}", "type", "fixed", "originalChunkSize",
                  manifest->chunk_bytes, "originalFileSize", manifest->segment_bytes,
                  "transformedChunkSize", manifest->chunk_bytes + overhead_bytes(manifest),
                  "finalTransformedChunkSize", (int)last_size);
    json_t *indexes = json_object();
    json_t *checksums = json_object();
    int status = 0;
    for (enum remote_index i = 0; i < REMOTE_INDEXES; i++) {
        const struct manifest_index *index = &manifest->indexes[i];
        json_t *range =
            i == REMOTE_INDEX_TRANSACTION && index->size == 0
                ? json_null()
                : json_pack("{s:i, s:i}", "position", index->position, "size", index->size);
        status |= json_object_set_new(indexes, manifest_index_name(i), range);
        status |= json_object_set_new(checksums, manifest_index_name(i), json_integer(index->crc));
    }
    json_t *root = json_pack("{s:s, s:o, s:o, s:b}", "version", "1", "chunkIndex", chunks,
                             "segmentIndexes", indexes, "compression", false);
    if (manifest->encrypted) {
        json_t *key =
            base64_string(wrapped->key_pair_id, wrapped->secret.data, wrapped->secret.size);
        json_t *aad = base64_string("", manifest->key.aad, sizeof manifest->key.aad);
        status |= json_object_set_new(root, "encryption",
                                      json_pack("{s:o, s:o}", "dataKey", key, "aad", aad));
    }
    json_t *metadata = format_metadata(upload, epochs);
    status |= json_object_set_new(metadata, CHECKSUMS_FIELD, checksums);
    status |= json_object_set_new(
        metadata, ETAGS_FIELD,
        json_pack("[I, I]", (json_int_t)manifest->store_checksums[REMOTE_OBJECT_LOG],
                  (json_int_t)manifest->store_checksums[REMOTE_OBJECT_INDEXES]));
    status |= json_object_set_new(root, METADATA_FIELD, metadata);
    status |= json_dump_callback(root, append_json, out, JSON_COMPACT);
    json_decref(root);
    if (status != 0) {
        err_set(text, "the topic's name or the key pair's id is not valid UTF-8");
        return ERR_INVALID;
    }
    return ERR_NONE;
}
