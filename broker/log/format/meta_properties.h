/* The identity of a log directory. */
#pragma once

#include "common/base/uuid.h"

/* The content of meta.properties, version 1 (KIP-631, KIP-858). */
struct log_dir_meta {
    char cluster_id[64];
    int32_t node_id;
    struct uuid directory_id;
};
