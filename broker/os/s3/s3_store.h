/* The object store on Amazon S3 and compatible servers. It does its I/O through env_fs. */
#ifndef BROKER_OS_S3_S3_STORE_H
#define BROKER_OS_S3_S3_STORE_H

#include "broker/env/object_store.h"

/* Copies `config`, which must have passed the checks of broker/config. */
struct object_store *s3_store_open(const struct s3_config *config);

#endif
