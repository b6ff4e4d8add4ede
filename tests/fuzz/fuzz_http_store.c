/* Fuzzes S3 and Azure with the responses of a server and of the instance metadata. The input is a
 * series of "STATUS|HEADER|BODY|", where HEADER serves as both Content-Range and ETag. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/env/http.h"
#include "broker/os/azure/azure_store.h"
#include "broker/os/s3/s3_store.h"
#include "common/base/assert.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static char *rest;

static const char *next_field(void)
{
    return rest != NULL ? strsep(&rest, "|") : "";
}

static enum err respond(struct env_fs *fs, const struct http_request *request,
                        struct http_response *response, struct bytes *out, struct err_text *text)
{
    (void)fs;
    ASSERT(strpbrk(request->url, " \r\n") == NULL);
    for (size_t i = 0; request->headers != NULL && request->headers[i] != NULL; i++) {
        ASSERT(strpbrk(request->headers[i], "\r\n") == NULL);
    }
    response->status = (int)(strtoul(next_field(), NULL, 10) % 1000);
    const char *header = next_field();
    const char *body = next_field();
    snprintf(response->content_range, sizeof response->content_range, "%s", header);
    snprintf(response->etag, sizeof response->etag, "%s", header);
    if (response->status == 0 || strlen(body) > request->max_response_bytes) {
        err_set(text, "failed");
        return response->status == 0 ? ERR_IO : ERR_TOO_LARGE;
    }
    if (response->status / 100 == 2) {
        bytes_append(out, body, strlen(body));
    } else {
        snprintf(response->error_body, sizeof response->error_body, "%s", body);
    }
    return ERR_NONE;
}

/* The search for credentials also reads the profile files. */
static enum err open_no_file(struct env_fs *fs, const char *path, int flags, struct env_file **out,
                             struct err_text *text)
{
    (void)fs;
    (void)flags;
    (void)out;
    err_set(text, "%s does not exist", path);
    return ERR_NOT_FOUND;
}

static int64_t get_time(struct env_fs *fs)
{
    (void)fs;
    return 0;
}

static void skip_pause(struct env_fs *fs, int64_t duration_ms)
{
    (void)fs;
    (void)duration_ms;
}

static void use_and_close(struct object_store *store, const uint8_t *data, size_t size)
{
    static const struct env_http_ops http = {
        .send = respond, .wall_ms = get_time, .sleep = skip_pause};
    static const struct env_fs_ops ops = {.open = open_no_file, .http = &http};
    struct bytes input = {0};
    bytes_append(&input, data, size);
    bytes_append(&input, "", 1);
    rest = (char *)input.data;
    struct object_call call = {store, &(struct env_fs){&ops}, .cancelled = NULL};
    struct err_text text;
    struct bytes out = {0};
    (void)object_store_put_bytes(&call, "k", "abcdef", 6, &text);
    (void)object_store_get(&call, "k", 2, 4, &out, &text);
    (void)object_store_abort_uploads(&call, "k", &text);
    struct object_listing listing;
    (void)object_store_list(&call, "f/", &listing, &text);
    for (size_t i = 0; i < listing.count; i++) {
        ASSERT(object_listing_find(&listing, listing.entries[i].name) == &listing.entries[i]);
    }
    object_listing_free(&listing);
    object_store_close(call.store);
    bytes_free(&out);
    bytes_free(&input);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct s3_config config = {.bucket = "b",
                                            .region = "r",
                                            .credential_source = AWS_CREDENTIALS_INSTANCE,
                                            .part_bytes = 4};
    struct azure_config azure = {
        .container = "c", .endpoint_url = "https://a", .secret_setting = "key", .block_bytes = 4};
    use_and_close(s3_store_open(&config), data, size);
    use_and_close(azure_store_open(&azure), data, size);
    azure.key_size = 1;
    use_and_close(azure_store_open(&azure), data, size);
    return 0;
}
