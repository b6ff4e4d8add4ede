/* The client side of SCRAM. */
#pragma once

#include "common/base/prelude.h"

struct client_credentials;

struct client_sasl *client_scram_start(struct client_credentials *l, const char *host);
