/* The version of the running program. Both strings are static. */
#pragma once

/* The oldest release whose running nodes can share a cluster with this one. */
#define RELEASE_OLDEST   "0.13.0"
#define RELEASE_OBSOLETE "a release before " RELEASE_OLDEST

/* Returns the release, such as "0.12.0". It is a valid client software version (KIP-511). */
const char *version_release(void);

/* Returns the release and the commit that the program was built from, such as "0.12.0+1d3f678c".
 * If the commit is unknown, and in tests and the simulator, it is only the release. */
const char *version_string(void);
