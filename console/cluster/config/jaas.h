/* Extracts the username and password from sasl.jaas.config. */
#ifndef CONSOLE_CLUSTER_CONFIG_JAAS_H
#define CONSOLE_CLUSTER_CONFIG_JAAS_H

#include "common/base/err.h"

struct jaas {
    char *user;
    char *password; /* NULL if the config has no password. */
};

/* Parses `MODULE required NAME="VALUE" ...;`. Free the result with jaas_free(). Returns ERR_INVALID
 * for a malformed or unsupported config; `text` never contains option values. */
enum err jaas_read(const char *config, struct jaas *out, struct err_text *text);
void jaas_free(struct jaas *j);

#endif
