#include "broker/env/http.h"

bool http_is_cancelled(const struct http_request *request)
{
    return (request->cancelled[0] != NULL && *request->cancelled[0]) ||
           (request->cancelled[1] != NULL && *request->cancelled[1]);
}

enum err http_send(struct env_fs *fs, const struct http_request *request,
                   struct http_response *response, struct bytes *out, struct err_text *text)
{
    *response = (struct http_response){0};
    if (fs->ops->http == NULL) {
        return ERR_FAIL(text, ERR_UNSUPPORTED, "HTTP is not available in this environment");
    }
    return fs->ops->http->send(fs, request, response, out, text);
}

enum err http_download(struct env_fs *fs, const struct http_request *request, struct bytes *out,
                       struct err_text *text)
{
    struct http_response response;
    enum err e = http_send(fs, request, &response, out, text);
    if (e == ERR_NONE && response.status != 200) {
        e = ERR_FAIL(text, ERR_IO, "the server responded with HTTP status %d", response.status);
    }
    return e;
}

int env_resolve(struct env_fs *fs, const char *host, struct env_peer *out, int capacity,
                struct err_text *text)
{
    if (fs->ops->http == NULL) {
        err_set(text, "host names cannot be resolved in this environment");
        return 0;
    }
    return fs->ops->http->resolve(host, out, capacity, text);
}
