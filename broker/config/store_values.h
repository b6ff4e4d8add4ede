/* Reads and checks the values of the settings of any object store. */
#pragma once

#include "broker/config/broker_config.h"

#define LOWER_CASE   "abcdefghijklmnopqrstuvwxyz0123456789"
#define ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZ" LOWER_CASE

/* Returns NULL for an empty value too, because configuration templates often produce one. */
const char *store_values_get(const struct broker_settings *bs, const char *name);
bool store_values_consists_of(const char *text, const char *characters);
/* Returns the part of an http:// or https:// URL after its scheme, or NULL. */
const char *store_values_skip_scheme(const char *url);
/* Accepts such a URL of at most OBJECT_ENDPOINT_MAX_BYTES, without a user name or a query. */
bool store_values_is_endpoint(const char *url);
