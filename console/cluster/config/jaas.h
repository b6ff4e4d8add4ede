/* jaas: user and password out of Kafka's sasl.jaas.config. */
#ifndef CONSOLE_CLUSTER_CONFIG_JAAS_H
#define CONSOLE_CLUSTER_CONFIG_JAAS_H

#include "common/base/err.h"

struct jaas {
    char *user;
    char *password; /* NULL: none is given */
};

/* MODULE required NAME="VALUE" ... ;  ERR_INVALID with text that names what is wrong, or cannot be
 * honoured, and never holds a value. */
enum err jaas_read(const char *config, struct jaas *out, struct err_text *text);
void jaas_free(struct jaas *j);

#endif
