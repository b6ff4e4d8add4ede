/* The object store on Amazon S3 and compatible servers. It does its I/O through env_fs. */
#pragma once

#include "broker/env/object_store.h"

/* Copies `config`, which must have passed the checks of broker/config. */
struct object_store *s3_store_open(const struct s3_config *config);
