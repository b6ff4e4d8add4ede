#include "common/client/http_truststore.h"

#if CURL_AT_LEAST_VERSION(7, 77, 0)

enum err http_truststore_set(CURL *request, const struct bytes *pem, UNUSED struct err_text *text)
{
    struct curl_blob blob = {pem->data, pem->size, CURL_BLOB_COPY};
    LIBCURL_SETOPT(request, CURLOPT_CAINFO_BLOB, &blob);
    return ERR_NONE;
}

#else

/* RHEL 9's libcurl reads trusted certificates only from a file, so each truststore gets a file in
 * memory. The files stay open: libcurl reuses a connection for any request with the same path, so a
 * path must never come to mean other certificates. */
#include <pthread.h>
#include <sys/mman.h>
#include <unistd.h>

enum { FILES_MAX = 64 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
    struct bytes pem;
    char path[32];
} files[FILES_MAX];
static int file_count;

static enum err add_file(const struct bytes *pem, struct err_text *text)
{
    if (file_count == FILES_MAX) {
        return ERR_FAIL(
            text, ERR_TOO_LARGE,
            "with libcurl 7.76, a process can use at most %d different truststores; restart it",
            FILES_MAX);
    }
    int fd = memfd_create("truststore", MFD_CLOEXEC);
    if (fd < 0 || write(fd, pem->data, pem->size) != (ssize_t)pem->size) {
        err_set(text, "cannot copy the truststore; check the limits on open files and memory");
        if (fd >= 0) {
            close(fd);
        }
        return ERR_IO;
    }
    bytes_append(&files[file_count].pem, pem->data, pem->size);
    snprintf(files[file_count++].path, sizeof files->path, "/proc/self/fd/%d", fd);
    return ERR_NONE;
}

enum err http_truststore_set(CURL *request, const struct bytes *pem, struct err_text *text)
{
    pthread_mutex_lock(&lock);
    int at = FIND_INDEX(i, file_count,
                        files[i].pem.size == pem->size &&
                            memcmp(files[i].pem.data, pem->data, pem->size) == 0);
    enum err error = at >= 0 ? ERR_NONE : add_file(pem, text);
    if (error == ERR_NONE) {
        LIBCURL_SETOPT(request, CURLOPT_CAINFO, files[at >= 0 ? at : file_count - 1].path);
    }
    pthread_mutex_unlock(&lock);
    return error;
}

#endif
