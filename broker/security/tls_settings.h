/* Reads Kafka's ssl.* settings for one listener (Kafka's SslFactory and DefaultSslEngineFactory).
 */
#pragma once

#include "broker/config/broker_config.h"
#include "broker/env/tls.h"

/* Fills `out` without reading any file. Its strings point into `listener`, its settings and
 * `arena`. Returns ERR_INVALID if settings are missing or contradict each other. */
enum err tls_settings_read(const struct channel_config *listener, struct arena *arena,
                           struct env_tls_config *out, struct err_text *text);
/* Returns the truststore that replaces the system's CAs, like the JVM's. Its path may be NULL. */
struct tls_config_store tls_settings_default_truststore(const struct broker_settings *bs);
/* Returns the ssl.client.auth that applies to a listener: "none", "requested" or "required". */
const char *tls_settings_client_auth(const struct channel_config *listener);
/* Logs a warning for each ssl.* setting that does not apply where an operator may expect it to. */
void tls_settings_warn_unused(const struct broker_settings *bs, const struct logger *logger);

enum { TLS_LISTENERS_MAX = BROKER_LISTENERS_MAX + 2 };
/* Lists the TLS listeners that this node binds or connects to, including the metrics endpoint, and
 * returns their number. */
size_t tls_settings_listeners(const struct broker_settings *bs,
                              struct channel_config out[TLS_LISTENERS_MAX]);
