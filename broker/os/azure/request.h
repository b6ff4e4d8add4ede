/* The authorization and the error codes of requests to Azure Blob Storage.
 *
 * Source: "Authorize with Shared Key" and "Blob Storage error codes", Azure Storage REST API. */
#pragma once

#include "broker/os/http_store/store_request.h"

struct azure_store {
    struct http_store http;
    struct azure_config config;
    const char *container_url;
};

extern const struct store_protocol AZURE_PROTOCOL;
