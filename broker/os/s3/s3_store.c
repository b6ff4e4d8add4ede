/* Happy path: an object that fits into one part is a PutObject, and a larger one is a multipart
 * upload. Each part is read into memory, so that it can be sent with its MD5 and sent again. The
 * put then asks for the object's size.
 *
 * Failure modes: a failed multipart upload is aborted, if the store still responds. A request whose
 * response was lost is sent again, so a second upload may be started, which is aborted at the end,
 * or the upload may be completed twice, in which case the object's size decides.
 *
 * The code uses only what MinIO, Garage, SeaweedFS and rclone have in common. */
#include "broker/os/s3/s3_store.h"

#include "broker/os/s3/request.h"
#include "common/aws/signature.h"
#include "common/base/crc32c.h"

enum { PARTS_MAX = 10000, UPLOAD_ID_MAX_BYTES = 2048, LISTINGS_MAX = 100, PAGES_MAX = 2000 };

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

/* Also describes the object in *stat, which is zeroed if the object ends at or before `at`. */
static enum err read_range(const struct object_call *call, const char *key, int64_t at, size_t size,
                           struct bytes *out, struct object_stat *stat, struct err_text *text)
{
    struct arena arena = {0};
    struct s3_response response;
    int64_t end = at + (int64_t)size;
    size_t size_before = out->size;
    struct s3_request request = {
        .method = "GET",
        .key = key,
        .permission = "s3:GetObject (and s3:ListBucket, to see that an object is missing)",
        .range = arena_printf(&arena, "bytes=%lld-%lld", (long long)at, (long long)end - 1),
        .out = out,
        .max_bytes = size};
    enum err e = s3_request_send(call, &request, &response, &arena, text);
    arena_free(&arena);
    *stat = (struct object_stat){0};
    if (e != ERR_NONE) {
        return response.http.status == 416 ? ERR_NONE : e;
    }
    /* The status says nothing, because rclone responds to a ranged request with 200. */
    int64_t received = (int64_t)(out->size - size_before);
    struct content_range range = {0, received - 1, received};
    const char *header = response.http.content_range;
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

/* Succeeds if the store responds with `gone_code` too. */
static enum err send_delete(const struct object_call *call, const struct s3_request *request,
                            const char *gone_code, struct err_text *text)
{
    LOCAL_ARENA(arena);
    struct s3_response response;
    enum err e = s3_request_send(call, request, &response, &arena, text);
    bool is_gone = strcmp(response.code, gone_code) == 0;
    return is_gone ? ERR_NONE : e;
}

static enum err delete_object(const struct object_call *call, const char *key,
                              struct err_text *text)
{
    struct s3_request request = {.method = "DELETE", .key = key, .permission = "s3:DeleteObject"};
    return send_delete(call, &request, "NoSuchKey", text);
}

static const char *make_upload_query(const char *upload_id, struct arena *arena)
{
    return arena_printf(arena, "uploadId=%s", signature_encode(upload_id, "", arena));
}

static enum err abort_upload(const struct object_call *call, const char *key, const char *query,
                             struct err_text *text)
{
    struct s3_request request = {
        .method = "DELETE", .key = key, .query = query, .permission = "s3:AbortMultipartUpload"};
    return send_delete(call, &request, "NoSuchUpload", text);
}

/* Aborts the uploads of one listing. Sets *has_more if another listing may show further ones. */
static enum err abort_listed_uploads(const struct object_call *call, const char *key,
                                     bool *has_more, struct err_text *text)
{
    LOCAL_ARENA(arena);
    struct s3_response response;
    struct s3_request request = {
        .method = "GET",
        .query = arena_printf(&arena, "prefix=%s&uploads=", signature_encode(key, "", &arena)),
        .permission = "s3:ListBucketMultipartUploads",
        .expected_root = "ListMultipartUploads"};
    enum err e = s3_request_send(call, &request, &response, &arena, text);
    bool is_truncated = strcmp(xml_find(&response.xml, "IsTruncated"), "true") == 0;
    const char *listed_key = NULL;
    const char *upload_id = NULL;
    *has_more = false;
    for (const struct xml_value *value = response.xml.values; value != NULL && e == ERR_NONE;
         value = value->next) {
        listed_key = strcmp(value->name, "Key") == 0 ? value->text : listed_key;
        upload_id = strcmp(value->name, "UploadId") == 0 ? value->text : upload_id;
        if (listed_key == NULL || upload_id == NULL) {
            continue;
        }
        /* Without an id, the request might delete the object. */
        if (strcmp(listed_key, key) == 0 && upload_id[0] != '\0') {
            e = abort_upload(call, key, make_upload_query(upload_id, &arena), text);
            *has_more = is_truncated;
        }
        listed_key = upload_id = NULL;
    }
    /* This is rclone's response for a bucket that has never had an upload. */
    bool has_no_uploads = strcmp(response.code, "NoSuchUpload") == 0;
    return has_no_uploads ? ERR_NONE : e;
}

static enum err abort_uploads(const struct object_call *call, const char *key,
                              struct err_text *text)
{
    for (int i = 0; i < LISTINGS_MAX; i++) {
        bool has_more = false;
        enum err e = abort_listed_uploads(call, key, &has_more, text);
        if (e != ERR_NONE || !has_more) {
            /* Garage and SeaweedFS list a key without its leading slash. */
            return e == ERR_NONE && key[0] == '/' ? abort_uploads(call, key + 1, text) : e;
        }
    }
    err_set(text, "the store keeps listing further uploads; abort them with its own tools");
    return ERR_IO;
}

static enum err add_page(const struct xml_document *page, const char *folder,
                         struct object_listing *listing, struct err_text *text)
{
    size_t length = strlen(folder);
    const char *key = NULL;
    const char *size = NULL;
    enum err e = ERR_NONE;
    for (const struct xml_value *value = page->values; value != NULL && e == ERR_NONE;
         value = value->next) {
        bool is_prefix = strcmp(value->name, "Prefix") == 0;
        key = is_prefix || strcmp(value->name, "Key") == 0 ? value->text : key;
        size = is_prefix ? "0" : strcmp(value->name, "Size") == 0 ? value->text : size;
        if (key != NULL && size != NULL) {
            if (strncmp(key, folder, length) == 0) {
                e = object_listing_add(listing, key + length, strtoll(size, NULL, 10), text);
            }
            key = size = NULL;
        }
    }
    return e;
}

/* Does not use encoding-type, on which the servers disagree. */
static enum err list_folder(const struct object_call *call, const char *folder,
                            struct object_listing *listing, struct err_text *text)
{
    struct bytes token = {0};
    bool has_more = true;
    enum err e = ERR_NONE;
    for (int page = 1; e == ERR_NONE && has_more; page++) {
        LOCAL_ARENA(arena);
        struct s3_response response;
        struct s3_request request = {
            .method = "GET",
            .query = arena_printf(&arena, "%sdelimiter=%%2F&list-type=2&max-keys=1000&prefix=%s",
                                  page > 1 ? (char *)token.data : "",
                                  signature_encode(folder, "", &arena)),
            .permission = "s3:ListBucket",
            .expected_root = "ListBucket"};
        if (page == 1 && listing->start_after[0] != '\0') {
            request.query = arena_printf(&arena, "%s&start-after=%s%s", request.query,
                                         signature_encode(folder, "", &arena),
                                         signature_encode(listing->start_after, "", &arena));
        }
        e = s3_request_send(call, &request, &response, &arena, text);
        if (e == ERR_NONE) {
            e = add_page(&response.xml, folder, listing, text);
        }
        has_more = strcmp(xml_find(&response.xml, "IsTruncated"), "true") == 0;
        const char *next = xml_find(&response.xml, "NextContinuationToken");
        if (e == ERR_NONE && has_more && (next[0] == '\0' || page == PAGES_MAX)) {
            err_set(text,
                    "the listing is incomplete after page %d; the store must support ListObjectsV2",
                    page);
            e = ERR_IO;
        }
        token.size = 0;
        bytes_printf(&token, "continuation-token=%s&", signature_encode(next, "", &arena));
    }
    bytes_free(&token);
    /* MinIO, Garage and SeaweedFS list a key without its leading slash. */
    return e == ERR_NONE && folder[0] == '/' ? list_folder(call, folder + 1, listing, text) : e;
}

struct upload {
    const struct object_call *call;
    const char *key;
    const struct object_source *source;
    uint8_t *part;
    int64_t part_bytes;
    struct arena arena;
    const char *query; /* Names the multipart upload. */
    struct bytes part_list;
};

static enum err read_part(struct upload *upload, size_t size, struct err_text *text)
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

static enum err add_to_part_list(struct upload *upload, int number, const char *etag,
                                 struct err_text *text)
{
    if (etag[0] == '\0' || strpbrk(etag, "<>&") != NULL) {
        err_set(text, "the response to part %d has no valid ETag; check any proxy", number);
        return ERR_IO;
    }
    bytes_printf(&upload->part_list, "<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>",
                 number, etag);
    return ERR_NONE;
}

/* Sends the next `size` bytes as a part, or as the whole object if `number` is 0. */
static enum err send_part(struct upload *upload, int number, size_t size, struct err_text *text)
{
    LOCAL_ARENA(arena);
    struct s3_response response;
    struct s3_request request = {
        .method = "PUT",
        .key = upload->key,
        .query =
            number > 0 ? arena_printf(&arena, "partNumber=%d&%s", number, upload->query) : NULL,
        .permission = "s3:PutObject",
        .creates_object = number == 0,
        .must_not_overlap = number == 0 && upload->source->is_version,
        .body = upload->part,
        .body_size = size};
    RETURN_IF_ERROR(read_part(upload, size, text));
    RETURN_IF_ERROR(s3_request_send(upload->call, &request, &response, &arena, text));
    if (number > 0) {
        RETURN_IF_ERROR(add_to_part_list(upload, number, response.http.etag, text));
    }
    return ERR_NONE;
}

static enum err send_parts_and_complete(struct upload *upload, struct err_text *text)
{
    bytes_printf(&upload->part_list,
                 "<CompleteMultipartUpload xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">");
    int number = 1;
    for (int64_t left = upload->source->size; left > 0; left -= upload->part_bytes) {
        size_t size = (size_t)(left < upload->part_bytes ? left : upload->part_bytes);
        RETURN_IF_ERROR(send_part(upload, number++, size, text));
    }
    bytes_printf(&upload->part_list, "</CompleteMultipartUpload>");
    struct s3_response response;
    struct s3_request request = {.method = "POST",
                                 .key = upload->key,
                                 .query = upload->query,
                                 .permission = "s3:PutObject",
                                 .body = upload->part_list.data,
                                 .body_size = upload->part_list.size,
                                 .expected_root = "CompleteMultipartUpload"};
    enum err e = s3_request_send(upload->call, &request, &response, &upload->arena, text);
    return response.was_retried && strcmp(response.code, "NoSuchUpload") == 0 ? ERR_NONE : e;
}

static enum err upload_in_parts(struct upload *upload, struct err_text *text)
{
    struct s3_response response;
    struct s3_request request = {.method = "POST",
                                 .key = upload->key,
                                 .query = "uploads=",
                                 .permission = "s3:PutObject",
                                 .creates_object = true,
                                 .expected_root = "InitiateMultipartUpload"};
    RETURN_IF_ERROR(s3_request_send(upload->call, &request, &response, &upload->arena, text));
    const char *upload_id = xml_find(&response.xml, "UploadId");
    if (upload_id[0] == '\0' || strlen(upload_id) > UPLOAD_ID_MAX_BYTES) {
        err_set(text, "the response has no valid UploadId; check the store and any proxy");
        return ERR_IO;
    }
    upload->query = make_upload_query(upload_id, &upload->arena);
    enum err e = send_parts_and_complete(upload, text);
    if (e == ERR_NONE) {
        return response.was_retried ? abort_uploads(upload->call, upload->key, text) : ERR_NONE;
    }
    /* If this is skipped or fails, object_store_abort_uploads() remains. */
    if (e != ERR_TIMEOUT && e != ERR_UNREACHABLE && e != ERR_CANCELLED) {
        (void)abort_upload(upload->call, upload->key, upload->query, NULL);
    }
    return e;
}

static enum err verify_size(const struct upload *upload, struct err_text *text)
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
    int64_t part_bytes = CONTAINER_OF(call->store, struct s3_store, store)->config.part_bytes;
    if (source->size > part_bytes * PARTS_MAX) {
        return ERR_FAIL(text, ERR_INVALID,
                        "the object needs more than %d parts; raise "
                        "rsm.config.storage.s3.multipart.upload.part.size",
                        PARTS_MAX);
    }
    bool is_multipart = source->size > part_bytes;
    struct upload upload = {.call = call,
                            .key = key,
                            .source = source,
                            .part =
                                mem_alloc((size_t)(is_multipart ? part_bytes : source->size + 1)),
                            .part_bytes = part_bytes};
    enum err e = is_multipart ? upload_in_parts(&upload, text)
                              : send_part(&upload, 0, (size_t)source->size, text);
    mem_free(upload.part);
    bytes_free(&upload.part_list);
    arena_free(&upload.arena);
    return e == ERR_NONE && (is_multipart || !source->is_version) ? verify_size(&upload, text) : e;
}

static void close_store(struct object_store *store)
{
    struct s3_store *self = CONTAINER_OF(store, struct s3_store, store);
    pthread_mutex_destroy(&self->credentials.lock);
    arena_free(&self->arena);
    mem_free(self);
}

static void copy_config(struct s3_store *self, const struct s3_config *config)
{
    struct s3_config *copy = &self->config;
    *copy = *config;
    const char **strings[] = {
        &copy->bucket,           &copy->region,        &copy->endpoint_url,
        &copy->ca_file,          &copy->access_key_id, &copy->secret_access_key,
        &copy->credentials_file, &copy->session_token, &copy->server_side_encryption,
        &copy->storage_class,    &copy->kms_key_id,    &copy->ca_file_password};
    for (size_t i = 0; i < sizeof strings / sizeof strings[0]; i++) {
        *strings[i] = *strings[i] != NULL ? arena_strdup(&self->arena, *strings[i]) : NULL;
    }
}

static void locate_bucket(struct s3_store *self)
{
    const struct s3_config *config = &self->config;
    struct arena *arena = &self->arena;
    const char *url = config->endpoint_url != NULL
                          ? config->endpoint_url
                          : arena_printf(arena, "https://s3.%s.%s", config->region,
                                         credentials_amazon_domain(config->region));
    const char *host = url + strcspn(url, "/") + 2;
    const char *path = host + strcspn(host, "/");
    int path_length = (int)strlen(path);
    while (path_length > 0 && path[path_length - 1] == '/') {
        path_length--;
    }
    bool in_path = config->path_style;
    self->host = arena_printf(arena, "%s%s%.*s", in_path ? "" : config->bucket, in_path ? "" : ".",
                              (int)(path - host), host);
    self->origin = arena_printf(arena, "%.*s%s", (int)(host - url), url, self->host);
    self->bucket_path = arena_printf(arena, "%.*s%s%s", path_length, path, in_path ? "/" : "",
                                     in_path ? config->bucket : "");
    self->store.location = arena_printf(arena, "bucket %s at %s", config->bucket, url);
}

struct object_store *s3_store_open(const struct s3_config *config)
{
    static const struct object_store_ops ops = {.put = put_object,
                                                .get = get_range,
                                                .stat = stat_object,
                                                .remove = delete_object,
                                                .abort_uploads = abort_uploads,
                                                .list = list_folder,
                                                .close = close_store};
    struct s3_store *self = mem_zalloc(sizeof *self);
    self->store.ops = &ops;
    pthread_mutex_init(&self->credentials.lock, NULL);
    copy_config(self, config);
    locate_bucket(self);
    return &self->store;
}
