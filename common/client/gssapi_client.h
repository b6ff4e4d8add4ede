/* The client side of GSSAPI. */
#pragma once

#include "common/base/prelude.h"

struct client_credentials;

struct client_sasl *client_gssapi_start(struct client_credentials *l, const char *host);
