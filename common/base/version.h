/* The version of the running program. */
#ifndef COMMON_BASE_VERSION_H
#define COMMON_BASE_VERSION_H

/* Returns the release and the commit that the program was built from, such as "0.1.0+1d3f678c".
 * Outside a Git checkout, and in tests and the simulator, it is only the release. The string is
 * static. */
const char *version_string(void);

#endif
