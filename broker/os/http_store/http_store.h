/* Implements broker/env/object_store.h for services that store objects over HTTP. Reads, deletions
 * and small uploads are the same for all of them. A struct store_operations supplies the rest. */
#pragma once

#include "broker/os/http_store/store_request.h"

/* A running put. */
struct store_upload {
    const struct object_call *call;
    const char *key;
    const struct object_source *source;
    uint8_t *part;
    int64_t part_bytes;
    int64_t read_bytes;
    /* For upload_in_parts(). Its caller frees them. */
    struct arena arena;
    struct bytes part_list;
};

/* The functions return the errors of object_store.h. */
struct store_operations {
    /* Uploads an object of more than one part. */
    enum err (*upload_in_parts)(struct store_upload *upload, struct err_text *text);
    enum err (*abort_uploads)(const struct object_call *call, const char *key,
                              struct err_text *text);
    /* Adds the page that `token` names, or the first page if that is empty. Replaces `token` with
     * the next page's, as a percent-encoded string, or empties it after the last page. */
    enum err (*list_page)(const struct object_call *call, const char *folder, struct bytes *token,
                          struct object_listing *listing, struct err_text *text);
    int parts_max;
    /* For messages. */
    const char *part_size_setting;
    const char *read_permission;
    const char *write_permission;
    const char *delete_permission;
};

/* Initializes a zeroed store, which object_store_close() passes to mem_free(). The caller sets its
 * location, its part size and its time limits. */
void http_store_init(struct http_store *store, const struct store_protocol *protocol,
                     const struct store_operations *operations);
/* Reads the next part of the source, and sends it in a PUT request with `query`. If that is NULL,
 * the part is the whole object. Sets *response on success. */
enum err http_store_send_part(struct store_upload *upload, const char *query,
                              struct http_response *response, struct err_text *text);
