/* Adapts the OpenSSL of the portable tree to the host. A native build needs no adaptation. */
#pragma once

/* Selects the tree's providers, and no configuration file, unless OPENSSL_MODULES or OPENSSL_CONF
 * is set. Call it after portable_tree_init(), and before any use of OpenSSL. */
void tls_host_init(void);
/* Returns the file with the host's CA certificates, or NULL if the library's default applies. */
const char *tls_host_ca_file(void);
