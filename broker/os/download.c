/* Implements env_fs_download() with libcurl. Redirects are not followed, and the certificate and
 * host name of an HTTPS server are always verified. */
#include <curl/curl.h>

#include "broker/os/os_internal.h"

struct transfer {
    const struct env_download *download;
    struct bytes *out;
};

static size_t on_data(char *data, size_t item_bytes, size_t count, void *ctx)
{
    struct transfer *transfer = ctx;
    size_t size = item_bytes * count;
    if (transfer->out->size + size > transfer->download->max_bytes) {
        return 0;
    }
    bytes_append(transfer->out, data, size);
    return size;
}

static int on_progress(void *ctx, curl_off_t to_receive, curl_off_t received, curl_off_t to_send,
                       curl_off_t sent)
{
    (void)to_receive;
    (void)received;
    (void)to_send;
    (void)sent;
    return *((struct transfer *)ctx)->download->cancelled;
}

enum err os_download(const struct env_download *download, struct bytes *out, struct err_text *text)
{
    char cause[CURL_ERROR_SIZE] = "";
    struct transfer transfer = {download, out};
    long status = 0;
    CURL *curl = curl_easy_init();
    if (curl == NULL) {
        err_set(text, "libcurl cannot be initialised");
        return ERR_IO;
    }
    curl_easy_setopt(curl, CURLOPT_URL, download->url);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "barnabasd/" BARNABAS_VERSION);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)download->timeout_ms);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, cause);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_data);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &transfer);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, &transfer);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    if (download->ca_file != NULL) {
        curl_easy_setopt(curl, CURLOPT_CAINFO, download->ca_file);
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    }
    CURLcode code = curl_easy_perform(curl);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_cleanup(curl);
    if (code == CURLE_WRITE_ERROR) {
        err_set(text, "the response exceeds %zu bytes", download->max_bytes);
    } else if (code != CURLE_OK) {
        err_set(text, "%s", cause[0] != '\0' ? cause : curl_easy_strerror(code));
    } else if (status != 200) {
        err_set(text, "the server responded with HTTP status %ld", status);
    }
    return code == CURLE_OK && status == 200 ? ERR_NONE : ERR_IO;
}
