/* An object store in a directory, such as an NFS mount. */
#pragma once

#include "common/base/prelude.h"

/* Creates a store that keeps each object in the file ROOT/KEY, as the file system backend of
 * Aiven's plug-in does. It uses only env_fs. */
struct object_store *directory_store_open(const char *root);
