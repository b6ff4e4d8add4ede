/* Hands the trusted certificates of an HTTPS request to libcurl. */
#pragma once

#include "common/libraries/libcurl.h"

/* Copies the certificates in `pem`. Any thread may call this. Only a build with libcurl 7.76 can
 * fail, with ERR_IO, or with ERR_TOO_LARGE once the process has used 64 different truststores. */
enum err http_truststore_set(CURL *request, const struct bytes *pem, struct err_text *text);
