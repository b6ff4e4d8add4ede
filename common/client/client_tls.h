/* Loads the TLS settings for brokers, the schema registry or the OAuth token endpoint. */
#pragma once

#include <curl/curl.h>

#include "common/tls_config/tls_config.h"

struct net_tls;

/* Loads the ssl.* settings that `lookup` finds. Without a truststore, the one that KAFKA_OPTS names
 * in javax.net.ssl.trustStore is used, or else the system's. Returns a file_read() error or
 * ERR_INVALID. */
enum err client_tls_open(tls_config_lookup lookup, const void *ctx, struct net_tls **out,
                         struct err_text *text);
/* Does the same for an HTTPS request, which gets copies of the stores. */
enum err client_tls_apply(tls_config_lookup lookup, const void *ctx, CURL *request,
                          struct err_text *text);
