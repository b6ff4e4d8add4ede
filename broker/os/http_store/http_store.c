/* Happy path: an object that fits into one part takes one request. Each part is read into memory,
 * so that it can be sent with its MD5 and sent again. The put then asks for the object's size.
 *
 * Failure modes: a response with another range than the requested one is ERR_CORRUPT. An object is
 * missing only if the service's error code says so. */
#include "broker/os/http_store/http_store.h"

#include "common/base/crc32c.h"

enum { PAGES_MAX = 2000 };

static const struct store_operations *get_operations(const struct object_call *call)
{
    return CONTAINER_OF(call->store, struct http_store, store)->operations;
}

struct content_range {
    int64_t first;
    int64_t last;
    int64_t total;
};

/* Parses "bytes FIRST-LAST/TOTAL". */
static bool parse_content_range(const char *text, struct content_range *out)
{
    int64_t *fields[] = {&out->first, &out->last, &out->total};
    if (strncmp(text, "bytes", 5) != 0) {
        return false;
    }
    text += 5;
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        char *end = NULL;
        if (*text != " -/"[i] || text[1] < '0' || text[1] > '9') {
            return false;
        }
        errno = 0;
        *fields[i] = strtoll(text + 1, &end, 10);
        text = end;
        if (errno != 0) {
            return false;
        }
    }
    return *text == '\0' && out->first <= out->last && out->last < out->total;
}

/* Azurite responds in this way, and not with 416, to a range that starts at the object's end. */
static bool is_empty_range(const char *header, int64_t at)
{
    char expected[80];
    snprintf(expected, sizeof expected, "bytes %" PRId64 "-%" PRId64 "/%" PRId64, at, at - 1, at);
    return str_equal(header, expected);
}

/* Also describes the object in *stat, which is zeroed if the object ends at or before `at`. */
static enum err read_range(const struct object_call *call, const char *key, int64_t at, size_t size,
                           struct bytes *out, struct object_stat *stat, struct err_text *text)
{
    struct arena arena = {0};
    struct store_response response;
    int64_t end = at + (int64_t)size;
    size_t size_before = out->size;
    struct store_request request = {
        .method = "GET",
        .key = key,
        .permission = get_operations(call)->read_permission,
        .range = arena_printf(&arena, "bytes=%lld-%lld", (long long)at, (long long)end - 1),
        .out = out,
        .max_bytes = size};
    enum err e = store_request_send(call, &request, &response, &arena, text);
    arena_free(&arena);
    *stat = (struct object_stat){0};
    if (e != ERR_NONE) {
        return response.http.status == 416 ? ERR_NONE : e;
    }
    /* The status says nothing, because rclone responds to a ranged request with 200. */
    int64_t received = (int64_t)(out->size - size_before);
    struct content_range range = {0, received - 1, received};
    const char *header = response.http.content_range;
    if (received == 0 && is_empty_range(header, at)) {
        return ERR_NONE;
    }
    bool is_whole_object = response.http.status == 200 && (header[0] == '\0' || received == 0);
    if ((!is_whole_object && !parse_content_range(header, &range)) ||
        (range.first != at && range.total > 0) || range.last - range.first + 1 != received ||
        range.last + 1 != (end < range.total ? end : range.total)) {
        err_set(text,
                "the response to a request for bytes %lld-%lld has %lld bytes and the range "
                "'%s'; the store, or a proxy in front of it, must support ranged requests",
                (long long)at, (long long)end - 1, (long long)received, header);
        return ERR_CORRUPT;
    }
    *stat =
        (struct object_stat){range.total, crc32c(response.http.etag, strlen(response.http.etag))};
    return ERR_NONE;
}

static enum err get_range(const struct object_call *call, const char *key, int64_t at, size_t size,
                          struct bytes *out, struct err_text *text)
{
    struct object_stat stat;
    return read_range(call, key, at, size, out, &stat, text);
}

/* The response to HEAD has no error code, so it cannot tell a missing object from a wrong bucket.
 * Reading a byte also proves that the broker may decrypt the object. */
static enum err stat_object(const struct object_call *call, const char *key,
                            struct object_stat *stat, struct err_text *text)
{
    LOCAL_BYTES(first_byte);
    return read_range(call, key, 0, 1, &first_byte, stat, text);
}

static enum err delete_object(const struct object_call *call, const char *key,
                              struct err_text *text)
{
    LOCAL_ARENA(arena);
    struct store_response response;
    struct store_request request = {
        .method = "DELETE", .key = key, .permission = get_operations(call)->delete_permission};
    enum err e = store_request_send(call, &request, &response, &arena, text);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

static enum err abort_uploads(const struct object_call *call, const char *key,
                              struct err_text *text)
{
    return get_operations(call)->abort_uploads(call, key, text);
}

static enum err list_folder(const struct object_call *call, const char *folder,
                            struct object_listing *listing, struct err_text *text)
{
    LOCAL_BYTES(token);
    for (int page = 0; page < PAGES_MAX; page++) {
        RETURN_IF_ERROR(get_operations(call)->list_page(call, folder, &token, listing, text));
        if (token.size == 0) {
            /* MinIO, Garage and SeaweedFS list a key without its leading slash. */
            return folder[0] == '/' ? list_folder(call, folder + 1, listing, text) : ERR_NONE;
        }
    }
    return ERR_FAIL(text, ERR_IO, "the listing is incomplete after %d pages; check the store",
                    PAGES_MAX);
}

static enum err read_part(struct store_upload *upload, size_t size, struct err_text *text)
{
    enum err e = ERR_NONE;
    for (size_t at = 0; e == ERR_NONE && at < size; at += OBJECT_READ_MAX_BYTES) {
        size_t piece = size - at < OBJECT_READ_MAX_BYTES ? size - at : OBJECT_READ_MAX_BYTES;
        e = object_call_is_cancelled(upload->call)
                ? ERR_CANCELLED
                : upload->source->read(upload->source->ctx, upload->part + at, piece, text);
    }
    return e;
}

enum err http_store_send_part(struct store_upload *upload, const char *query,
                              struct http_response *response, struct err_text *text)
{
    LOCAL_ARENA(arena);
    int64_t size = MIN(upload->source->size - upload->read_bytes, upload->part_bytes);
    ASSERT(query != NULL || size == upload->source->size);
    struct store_response result;
    struct store_request request = {.method = "PUT",
                                    .key = upload->key,
                                    .query = query,
                                    .permission = get_operations(upload->call)->write_permission,
                                    .creates_object = query == NULL,
                                    .must_not_overlap = query == NULL && upload->source->is_version,
                                    .body = upload->part,
                                    .body_size = (size_t)size};
    RETURN_IF_ERROR(read_part(upload, (size_t)size, text));
    upload->read_bytes += size;
    RETURN_IF_ERROR(store_request_send(upload->call, &request, &result, &arena, text));
    *response = result.http;
    return ERR_NONE;
}

static enum err verify_size(const struct store_upload *upload, struct err_text *text)
{
    struct object_stat stat;
    enum err e = stat_object(upload->call, upload->key, &stat, text);
    if (e == ERR_NOT_FOUND) {
        err_set(text, "the object is missing after its upload; a new leader of the partition may "
                      "have deleted it");
        return ERR_IO;
    }
    if (e == ERR_NONE && stat.size != upload->source->size) {
        err_set(text, "the object has %lld bytes after %lld were uploaded; check the store",
                (long long)stat.size, (long long)upload->source->size);
        return ERR_CORRUPT;
    }
    return e;
}

static enum err put_object(const struct object_call *call, const char *key,
                           const struct object_source *source, struct err_text *text)
{
    int64_t part_bytes = CONTAINER_OF(call->store, struct http_store, store)->part_bytes;
    const struct store_operations *operations = get_operations(call);
    if (source->size > part_bytes * operations->parts_max) {
        return ERR_FAIL(text, ERR_INVALID, "the object needs more than %d parts; raise %s",
                        operations->parts_max, operations->part_size_setting);
    }
    bool is_multipart = source->size > part_bytes;
    struct store_upload upload = {
        .call = call,
        .key = key,
        .source = source,
        .part = mem_alloc((size_t)(is_multipart ? part_bytes : source->size + 1)),
        .part_bytes = part_bytes};
    struct http_response response;
    enum err e = is_multipart ? operations->upload_in_parts(&upload, text)
                              : http_store_send_part(&upload, NULL, &response, text);
    mem_free(upload.part);
    bytes_free(&upload.part_list);
    arena_free(&upload.arena);
    return e == ERR_NONE && (is_multipart || !source->is_version) ? verify_size(&upload, text) : e;
}

static void close_store(struct object_store *store)
{
    struct http_store *self = CONTAINER_OF(store, struct http_store, store);
    pthread_mutex_destroy(&self->credentials.lock);
    arena_free(&self->arena);
    mem_free(self);
}

void http_store_init(struct http_store *store, const struct store_protocol *protocol,
                     const struct store_operations *operations)
{
    static const struct object_store_ops ops = {.put = put_object,
                                                .get = get_range,
                                                .stat = stat_object,
                                                .remove = delete_object,
                                                .abort_uploads = abort_uploads,
                                                .list = list_folder,
                                                .close = close_store};
    store->store.ops = &ops;
    store->protocol = protocol;
    store->operations = operations;
    pthread_mutex_init(&store->credentials.lock, NULL);
}
