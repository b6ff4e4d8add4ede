/* certs: an authority and what it signs, made on the spot; and a TLS server that sends back what it
 * gets, in a thread, for one connection. */
#ifndef TESTS_SUPPORT_CERTS_H
#define TESTS_SUPPORT_CERTS_H

#include <stdbool.h>
#include <stdint.h>

#include <openssl/ssl.h>

struct cert {
    X509 *x509;
    EVP_PKEY *key;
};

/* `alt` as openssl.cnf has it ("DNS:localhost,IP:127.0.0.1"), NULL: none. Valid from and to so many
 * seconds from now. `by` NULL: signed by itself, and an authority. */
struct cert cert_new(const char *name, const char *alt, long from_s, long to_s,
                     const struct cert *by);
void cert_free(struct cert *c);
/* The certificate and, with `key`, the key behind it, encrypted when there is a password. */
char *cert_pem(const struct cert *c, bool key, const char *password);
/* With the key unless it is left out; returns the size. */
size_t cert_pkcs12(const struct cert *c, bool key, const char *password, uint8_t **out);

struct tls_server;

struct tls_server_options {
    const struct cert *cert;
    const struct cert *client_ca; /* wants a certificate by it; NULL: none */
    int version;                  /* the only one spoken; 0: any */
};
struct tls_server *tls_server_new(const struct tls_server_options *options);
uint16_t tls_server_port(const struct tls_server *s);
/* Waits until its connection has ended. Returns whether the client said goodbye. */
bool tls_server_end(struct tls_server *s);

#endif
