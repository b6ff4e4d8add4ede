/* The names of the levels of metadata.version that Barnabas supports, starting with the lowest.
 * Source: MetadataVersion in Kafka 4.4.0. */
#pragma once

enum { METADATA_VERSION_FIRST_NAMED = 17 };
static const char *const METADATA_VERSION_NAMES[] = {
    "3.7-IV2", "3.7-IV3", "3.7-IV4", "3.8-IV0", "3.9-IV0", "4.0-IV0",
    "4.0-IV1", "4.0-IV2", "4.0-IV3", "4.1-IV0", "4.1-IV1", "4.2-IV0",
    "4.2-IV1", "4.3-IV0", "4.4-IV0", "4.4-IV1", "4.4-IV2"};
