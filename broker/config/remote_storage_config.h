/* The rsm.config.* settings, which select and configure the object store of tiered storage.
 *
 * Source: the settings of Aiven's tiered-storage-for-apache-kafka 1.1. */
#pragma once

#include "broker/config/broker_config.h"
#include "broker/env/object_store.h"

enum { REMOTE_KEY_PAIRS_MAX = 32 };

/* An RSA key that decrypts the data keys of objects which the plug-in has encrypted. */
struct remote_key_pair {
    const char *id;
    const char *private_key_file; /* PEM */
};

/* The strings belong to the settings. None of these settings changes while the broker runs. */
struct remote_storage_config {
    struct object_store_config store;
    const char *key_prefix; /* Precedes every object key, without a separator. Never NULL. */
    int32_t chunk_bytes;    /* The chunk size that new manifests state. */
    struct remote_key_pair key_pairs[REMOTE_KEY_PAIRS_MAX];
    int key_pair_count;
    const char *encryption_key_pair_id; /* One of key_pairs, or NULL to write plain objects. */
};

/* Returns the parsed settings. Requires remote.log.storage.system.enable=true on a broker, and
 * settings that have passed their checks. */
struct remote_storage_config remote_storage_config_get(const struct broker_settings *bs);
