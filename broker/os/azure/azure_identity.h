/* Gets access tokens for Azure Storage from Microsoft Entra ID.
 *
 * The environment variables of the Azure SDKs select one identity: a service principal with a
 * client secret, a workload identity, or else the host's managed identity. If it fails, no other
 * identity is tried. */
#pragma once

#include "broker/os/http_store/store_request.h"

/* Sets x->credentials, whose session_token is the access token. Blocks if the cached token needs
 * renewal. `tls` has the truststore. Errors: ERR_ACCESS and ERR_CANCELLED. */
enum err azure_identity_get_token(struct store_exchange *x, const struct tls_config *tls,
                                  struct err_text *text);
