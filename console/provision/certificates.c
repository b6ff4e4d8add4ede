#include "console/provision/certificates.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "common/net/tls.h"
#include "console/provision/host_name.h"

/* A certificate starts a day early, so that a host whose clock is behind accepts it. */
enum { CA_DAYS = 7305, BACKDATED_DAYS = 1, SERIAL_BITS = 127 };

struct extension {
    int nid;
    const char *value; /* in the syntax of x509v3_config(5) */
};

struct certificate_request {
    const char *common_name;
    int days;
    struct extension extensions[6]; /* Unused ones are zeroed. */
    X509 *issuer;                   /* NULL, like its key, for a self-signed certificate. */
    EVP_PKEY *issuer_key;
};

static bool fill_certificate(X509 *certificate, EVP_PKEY *key, const struct certificate_request *r)
{
    X509 *issuer = r->issuer != NULL ? r->issuer : certificate;
    BIGNUM *serial = BN_new();
    bool is_filled =
        serial != NULL && BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
        BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(certificate)) != NULL &&
        X509_set_version(certificate, X509_VERSION_3) == 1 &&
        X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_ASC,
                                   (const unsigned char *)r->common_name, -1, -1, 0) == 1 &&
        X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) == 1 &&
        X509_time_adj_ex(X509_getm_notBefore(certificate), -BACKDATED_DAYS, 0, NULL) != NULL &&
        X509_time_adj_ex(X509_getm_notAfter(certificate), r->days, 0, NULL) != NULL &&
        X509_set_pubkey(certificate, key) == 1;
    BN_free(serial);
    X509V3_CTX context = {0};
    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    FOR_EACH(wanted, r->extensions, ARRAY_LENGTH(r->extensions)) {
        if (is_filled && wanted->value != NULL) {
            X509_EXTENSION *extension =
                X509V3_EXT_conf_nid(NULL, &context, wanted->nid, wanted->value);
            is_filled = extension != NULL && X509_add_ext(certificate, extension, -1) == 1;
            X509_EXTENSION_free(extension);
        }
    }
    return is_filled;
}

static const char *take_text(BIO *buffer, struct arena *arena)
{
    char *data = NULL;
    long size = BIO_get_mem_data(buffer, &data);
    const char *text = arena_printf(arena, "%.*s", (int)size, data);
    (void)BIO_reset(buffer);
    return text;
}

/* Makes a key and its certificate. */
static enum err issue(const struct certificate_request *request, struct arena *arena,
                      const char **key_pem, const char **certificate_pem, struct err_text *text)
{
    char curve[] = "P-256";
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", curve);
    X509 *certificate = X509_new();
    BIO *buffer = BIO_new(BIO_s_secmem());
    bool is_issued = key != NULL && certificate != NULL && buffer != NULL &&
                     fill_certificate(certificate, key, request) &&
                     X509_sign(certificate, request->issuer != NULL ? request->issuer_key : key,
                               EVP_sha256()) > 0 &&
                     PEM_write_bio_PrivateKey(buffer, key, NULL, NULL, 0, NULL, NULL) == 1;
    if (is_issued) {
        *key_pem = take_text(buffer, arena);
        is_issued = PEM_write_bio_X509(buffer, certificate) == 1;
        *certificate_pem = take_text(buffer, arena);
    }
    BIO_free(buffer);
    X509_free(certificate);
    EVP_PKEY_free(key);
    if (!is_issued) {
        return ERR_FAIL(text, ERR_IO, "OpenSSL cannot issue the certificate of %s: %s",
                        request->common_name, ERR_error_string(ERR_get_error(), (char[256]){""}));
    }
    return ERR_NONE;
}

enum err certificates_create_authority(const char *cluster_id, struct arena *arena,
                                       struct certificate_authority *out, struct err_text *text)
{
    struct certificate_request request = {
        .common_name = arena_printf(arena, "Barnabas CA %s", cluster_id),
        .days = CA_DAYS,
        .extensions = {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                       {NID_key_usage, "critical,keyCertSign,cRLSign"},
                       {NID_subject_key_identifier, "hash"}}};
    return issue(&request, arena, &out->key, &out->certificate, text);
}

static const char *format_alt_name(const char *host, struct arena *arena)
{
    return arena_printf(arena, "%s:%s", host_name_is_address(host) ? "IP" : "DNS", host);
}

enum err certificates_issue(const struct certificate_authority *ca, int32_t node_id,
                            const char *host, const char *external_host, struct arena *arena,
                            const char **keystore, struct err_text *text)
{
    const char *names = format_alt_name(host, arena);
    if (external_host != NULL) {
        names = arena_printf(arena, "%s,%s", names, format_alt_name(external_host, arena));
    }
    BIO *certificate_input = BIO_new_mem_buf(ca->certificate, -1);
    BIO *key_input = BIO_new_mem_buf(ca->key, -1);
    char no_password[] = ""; /* OpenSSL would otherwise ask for one. */
    struct certificate_request request = {
        .common_name = arena_printf(arena, "node %d", node_id),
        .days = CERTIFICATE_NODE_DAYS,
        .extensions = {{NID_basic_constraints, "critical,CA:FALSE"},
                       {NID_key_usage, "critical,digitalSignature"},
                       {NID_ext_key_usage, "serverAuth,clientAuth"},
                       {NID_subject_alt_name, names},
                       {NID_subject_key_identifier, "hash"},
                       {NID_authority_key_identifier, "keyid"}},
        .issuer = PEM_read_bio_X509(certificate_input, NULL, NULL, NULL),
        .issuer_key = PEM_read_bio_PrivateKey(key_input, NULL, NULL, no_password)};
    const char *key = "";
    const char *certificate = "";
    enum err e = ERR_INVALID;
    if (request.issuer != NULL && request.issuer_key != NULL &&
        X509_check_private_key(request.issuer, request.issuer_key) == 1) {
        e = issue(&request, arena, &key, &certificate, text);
    } else {
        err_set(text, "ca.key is not the unencrypted key of ca.pem: restore both from a backup");
    }
    *keystore = arena_printf(arena, "%s%s", key, certificate);
    X509_free(request.issuer);
    EVP_PKEY_free(request.issuer_key);
    BIO_free(certificate_input);
    BIO_free(key_input);
    ERR_clear_error();
    return e;
}

/* The "paths" of the stores are their names in messages. */
static enum err read_store(void *stores, const char *path, struct bytes *out,
                           UNUSED struct err_text *text)
{
    const struct checked_certificates *given = stores;
    const char *pem = strcmp(path, "ca.pem") == 0 ? given->truststore : given->keystore;
    bytes_append(out, pem, strlen(pem));
    return ERR_NONE;
}

enum err certificates_check(const char *keystore, const char *truststore, const char *host,
                            struct arena *arena, struct checked_certificates *out,
                            struct err_text *text)
{
    const struct tls_config config = {.keystore.path = arena_printf(arena, "of %s", host),
                                      .truststore.path = "ca.pem",
                                      .enable_tls12 = true,
                                      .enable_tls13 = true};
    struct net_tls *tls = NULL;
    struct net_tls_validity validity = {0};
    *out = (struct checked_certificates){keystore, truststore, 0};
    if (net_tls_open(&config, read_store, out, &tls, text) != ERR_NONE) {
        return ERR_INVALID;
    }
    bool is_trusted = net_tls_is_trusted_server(tls, host, text);
    LOCAL_BYTES(trusted);
    LOCAL_BYTES(identity);
    net_tls_export_pem(tls, &trusted, &identity);
    (void)net_tls_validity(tls, &validity);
    net_tls_free(tls);
    *out = (struct checked_certificates){
        arena_printf(arena, "%.*s", (int)identity.size, (const char *)identity.data),
        arena_printf(arena, "%.*s", (int)trusted.size, (const char *)trusted.data),
        validity.days_left};
    return is_trusted ? ERR_NONE : ERR_INVALID;
}
