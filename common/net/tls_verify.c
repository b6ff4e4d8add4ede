/* Adjusts OpenSSL's verdict on a certificate chain where Java's differs, so that a truststore
 * admits the same peers as in Kafka. Source: Java's PKIXValidator, EndEntityChecker and
 * HostnameChecker. */
#include <fnmatch.h>

#include "common/net/tls_internal.h"

enum { STRONG_BITS = 112, WEAK_RSA_BITS = 1024, HOST_NAME_BYTES = 256 };

bool net_tls_is_rsa_or_dsa(const EVP_PKEY *key)
{
    return EVP_PKEY_is_a(key, "RSA") || EVP_PKEY_is_a(key, "RSA-PSS") || EVP_PKEY_is_a(key, "DSA");
}

bool net_tls_is_strong_enough(X509 *certificate, bool allow_weak, struct err_text *why)
{
    const EVP_PKEY *key = X509_get0_pubkey(certificate);
    int digest = NID_undef;
    int signature_bits = 0;
    X509_get_signature_info(certificate, &digest, NULL, &signature_bits, NULL);
    /* A root certificate is trusted regardless of its signature. */
    bool has_weak_signature = signature_bits < STRONG_BITS && X509_self_signed(certificate, 0) != 1;
    bool has_weak_key = key == NULL || EVP_PKEY_get_security_bits(key) < STRONG_BITS;
    int key_bits = key != NULL ? EVP_PKEY_get_bits(key) : 0;
    bool java_accepts =
        (!has_weak_signature || digest == NID_sha1) &&
        (!has_weak_key || (key_bits >= WEAK_RSA_BITS && net_tls_is_rsa_or_dsa(key)));
    if (java_accepts && (allow_weak || (!has_weak_signature && !has_weak_key))) {
        return true;
    }
    char name[128];
    net_tls_format_name(X509_get_subject_name(certificate), name);
    err_set(why, "the certificate of %s is too weak (a %d-bit key, signed with %s): replace it%s",
            name, key_bits, OBJ_nid2ln(X509_get_signature_nid(certificate)),
            java_accepts ? ", or set ssl.allow.weak.certificates=true" : "");
    return false;
}

bool net_tls_has_usage(X509 *certificate, uint32_t usage)
{
    return (X509_get_extended_key_usage(certificate) & (usage | XKU_ANYEKU)) != 0;
}

static bool is_in_truststore(X509_STORE_CTX *store, const X509 *certificate)
{
    STACK_OF(X509) *namesakes =
        X509_STORE_CTX_get1_certs(store, X509_get_subject_name(certificate));
    bool found = FIND_INDEX(i, sk_X509_num(namesakes),
                            X509_cmp(sk_X509_value(namesakes, i), certificate) == 0) >= 0;
    sk_X509_pop_free(namesakes, X509_free);
    return found;
}

/* Turns a DNS name into a path for fnmatch(). Returns false if it has other characters. */
static bool name_to_path(const char *name, size_t size, char path[HOST_NAME_BYTES])
{
    static const char ALLOWED[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-.*";
    if (size >= HOST_NAME_BYTES) {
        return false;
    }
    memcpy(path, name, size);
    path[size] = '\0';
    bool is_name = strspn(path, ALLOWED) == size;
    for (char *dot = strchr(path, '.'); dot != NULL; dot = strchr(dot, '.')) {
        *dot = '/';
    }
    return is_name;
}

/* Java allows a wildcard in every label but the last, as in "*.kafka" or "*.kafka.*.svc". */
bool net_tls_matches_wildcard(const X509 *certificate, const char *host)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    char path[HOST_NAME_BYTES];
    char pattern[HOST_NAME_BYTES];
    bool matches = false;
    for (int i = 0; !matches && i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type == GEN_DNS && name_to_path(host, strlen(host), path) &&
            name_to_path((const char *)name->d.dNSName->data, (size_t)name->d.dNSName->length,
                         pattern)) {
            const char *last_label = strrchr(pattern, '/');
            matches = last_label != NULL && last_label[1] != '\0' &&
                      strchr(last_label, '*') == NULL &&
                      fnmatch(pattern, path, FNM_PATHNAME | FNM_CASEFOLD) == 0;
        }
    }
    GENERAL_NAMES_free(names);
    return matches;
}

static bool is_accepted_by_java(const struct net_tls *tls, X509_STORE_CTX *store, const char *host)
{
    X509 *certificate = X509_STORE_CTX_get_current_cert(store);
    switch (X509_STORE_CTX_get_error(store)) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
    case X509_V_ERR_CERT_NOT_YET_VALID:
        /* A trust anchor is only a name and a key (RFC 5280, section 6.1.1). */
        return is_in_truststore(store, certificate);
    case X509_V_ERR_INVALID_PURPOSE:
        /* Java disregards the extended key usage of CAs, and honours anyExtendedKeyUsage. */
        return X509_STORE_CTX_get_error_depth(store) > 0 || is_in_truststore(store, certificate) ||
               (net_tls_has_usage(certificate, host != NULL ? XKU_SSL_SERVER : XKU_SSL_CLIENT) &&
                (X509_get_key_usage(certificate) & KU_DIGITAL_SIGNATURE) != 0 &&
                (X509_get_extension_flags(certificate) & EXFLAG_NSCERT) == 0);
    case X509_V_ERR_EE_KEY_TOO_SMALL:
    case X509_V_ERR_CA_KEY_TOO_SMALL:
    case X509_V_ERR_CA_MD_TOO_WEAK:
        return tls->allow_weak_certificates && net_tls_is_strong_enough(certificate, true, NULL);
    case X509_V_ERR_HOSTNAME_MISMATCH:
        return host != NULL && net_tls_matches_wildcard(certificate, host);
    default:
        return false;
    }
}

/* Returns the X509_V_ code for a certificate that OpenSSL has accepted. */
static int find_java_objection(X509_STORE_CTX *store, const char *host)
{
    X509 *certificate = X509_STORE_CTX_get_current_cert(store);
    if (X509_STORE_CTX_get_error_depth(store) > 0) {
        bool is_ca = (X509_get_extension_flags(certificate) & (EXFLAG_CA | EXFLAG_V1)) != 0;
        return is_ca ? X509_V_OK : X509_V_ERR_INVALID_CA;
    }
    bool may_sign = (X509_get_key_usage(certificate) & KU_DIGITAL_SIGNATURE) != 0;
    return host != NULL || may_sign || is_in_truststore(store, certificate)
               ? X509_V_OK
               : X509_V_ERR_KEYUSAGE_NO_DIGITAL_SIGNATURE;
}

bool net_tls_review_certificate(const struct net_tls *tls, X509_STORE_CTX *store, bool verified,
                                const char *host)
{
    if (net_tls_is_revoked(tls, X509_STORE_CTX_get_current_cert(store), NULL)) {
        X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REVOKED);
        return false;
    }
    /* The system's CAs are public ones, for which OpenSSL's rules are made. */
    if (!tls->has_truststore || X509_STORE_CTX_get_current_cert(store) == NULL) {
        return verified;
    }
    if (!verified && !is_accepted_by_java(tls, store, host)) {
        return false;
    }
    int result = verified ? find_java_objection(store, host) : X509_V_OK;
    X509_STORE_CTX_set_error(store, result);
    return result == X509_V_OK;
}
