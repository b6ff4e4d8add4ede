/* The portable tree is the directory of the tarball and of the RPM (conf/portable). It has Debian's
 * libraries, whose built-in paths may not exist on the host. /proc/self/exe may be its loader. */
#pragma once

#include "common/base/prelude.h"

#define PORTABLE_TREE_LIBRARIES "/lib/barnabas"

/* Finds the tree from argv[0], which the tree's launcher sets. Call it before starting threads. */
void portable_tree_init(const char *argv0);
/* Returns the absolute path of the tree, or NULL if this program is not part of one. */
const char *portable_tree_root(void);
