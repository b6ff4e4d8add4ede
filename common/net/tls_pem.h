/* Reads PEM text. Like Kafka's parser, and unlike OpenSSL's, it disregards indentation and the
 * position of line breaks, which text from YAML or from a configuration value has usually lost. */
#pragma once

#include "common/base/prelude.h"

struct tls_store;

const char *pem_read(struct tls_store *store);
