/* Generates test certificates, and runs a TLS echo server for one connection on its own thread. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include <openssl/ssl.h>

struct cert {
    X509 *x509;
    EVP_PKEY *key;
};

/* Creates a certificate that is valid between `from_s` and `to_s` seconds from now. `alt` lists
 * subject alternative names ("DNS:localhost,IP:127.0.0.1") or is NULL. If `ca` is NULL, the result
 * is a self-signed CA. */
struct cert cert_new(const char *name, const char *alt, long from_s, long to_s,
                     const struct cert *ca);
void cert_free(struct cert *c);
/* Returns the certificate as PEM. If `key` is set, the private key follows, encrypted if there is a
 * password. The caller frees the string. */
char *cert_pem(const struct cert *c, bool key, const char *password);
/* Encodes a PKCS 12 store, with the private key if `key` is set, and returns its size. */
size_t cert_pkcs12(const struct cert *c, bool key, const char *password, uint8_t **out);

struct tls_server;

struct tls_server_options {
    const struct cert *cert;
    const struct cert *client_ca; /* if set, requires a client certificate from this CA */
    int version;                  /* the only accepted TLS version, or 0 for any */
};
struct tls_server *tls_server_new(const struct tls_server_options *options);
uint16_t tls_server_port(const struct tls_server *s);
/* Waits for the connection to end and frees the server. Returns true if the client sent
 * close_notify. */
bool tls_server_end(struct tls_server *s);
