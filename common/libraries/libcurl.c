#include "common/libraries/libcurl.h"

#include <dependencies.h>

static struct libcurl table;
static const struct library_symbol symbols[] = {LIBCURL_SYMBOLS(LIBRARY_SYMBOL){NULL, NULL}};

static enum err initialize(struct err_text *text)
{
    /* The build uses the options that its headers have, up to those of 7.87. An older library would
     * not apply them. */
    const curl_version_info_data *found = table.curl_version_info(CURLVERSION_FIRST);
    if (found->version_num < MIN(LIBCURL_VERSION_NUM, CURL_VERSION_BITS(7, 87, 0))) {
        return ERR_FAIL(text, ERR_UNSUPPORTED,
                        "libcurl %s is too old for a build with " LIBCURL_VERSION, found->version);
    }
    /* Before 7.84, the implicit initialization by the first request is not thread-safe. */
    CURLcode code = table.curl_global_init(CURL_GLOBAL_DEFAULT);
    return code == CURLE_OK
               ? ERR_NONE
               : ERR_FAIL(text, ERR_UNSUPPORTED, "libcurl: %s", table.curl_easy_strerror(code));
}

struct library library_curl = {CURL_FILE_AND_PACKAGES, .symbols = symbols,
                               .initialize = initialize};

const struct libcurl *libcurl(void)
{
    library_require(&library_curl);
    return &table;
}
