#pragma once

#include "common/base/prelude.h"

/* Replaces *pem, the text of the truststore `path`, with only its certificates, in `arena`. Returns
 * ERR_INVALID if it has none, or a damaged one. */
enum err tls_extract_certificates(const char *path, const char **pem, struct arena *arena,
                                  struct err_text *text);
