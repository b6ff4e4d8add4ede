/* The object store on Azure Blob Storage. It does its I/O through env_fs. */
#pragma once

#include "broker/env/object_store.h"

/* Copies `config`, which must have passed the checks of broker/config. */
struct object_store *azure_store_open(const struct azure_config *config);
