/* Parses the rsm.config.storage.azure.* settings.
 *
 * Source: AzureBlobStorageConfig of Aiven's plug-in, and "Configure Azure Storage connection
 * strings". */
#pragma once

#include "broker/config/broker_config.h"
#include "broker/env/object_store.h"

#define AZURE_CONTAINER_SETTING  "rsm.config.storage.azure.container.name"
#define AZURE_BLOCK_SIZE_SETTING "rsm.config.storage.azure.upload.block.size"

/* Both strings are static, and NULL if there is no problem. */
struct azure_problem {
    const char *setting;
    const char *message;
};

/* Fills `out`, whose pointers belong to the settings. Returns the first problem, after which `out`
 * must not be used. */
struct azure_problem azure_settings_parse(const struct broker_settings *bs,
                                          struct azure_config *out);
