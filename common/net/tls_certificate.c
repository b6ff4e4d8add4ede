/* Inspects certificates: distinguished names, validity periods and changes on reload. */
#include "common/net/tls_internal.h"

/* Returns the keyword of an attribute type in RFC 2253, section 2.3, or NULL if it has none. */
static const char *attribute_keyword(const ASN1_OBJECT *type)
{
    static const struct {
        int nid;
        const char *keyword;
    } KEYWORDS[] = {{NID_commonName, "CN"},
                    {NID_localityName, "L"},
                    {NID_stateOrProvinceName, "ST"},
                    {NID_organizationName, "O"},
                    {NID_organizationalUnitName, "OU"},
                    {NID_countryName, "C"},
                    {NID_streetAddress, "STREET"},
                    {NID_domainComponent, "DC"},
                    {NID_userId, "UID"}};
    int at = FIND_INDEX(i, ARRAY_LENGTH(KEYWORDS), KEYWORDS[i].nid == OBJ_obj2nid(type));
    return at >= 0 ? KEYWORDS[at].keyword : NULL;
}

static void append_escaped(const unsigned char *value, int size, struct bytes *out)
{
    int start = 0;
    int end = size;
    while (start < end && value[start] == ' ') {
        start++;
    }
    while (end > start && value[end - 1] == ' ') {
        end--;
    }
    for (int i = 0; i < size; i++) {
        if (value[i] == '\0') {
            bytes_printf(out, "\\00");
        } else {
            bool escape = i < start || i >= end || strchr("\"#+,;<=>\\", value[i]) != NULL;
            bytes_printf(out, "%s%c", escape ? "\\" : "", value[i]);
        }
    }
}

/* Appends KEYWORD=text, or OID=#hex for other attributes, such as an email address. */
static void append_attribute(const X509_NAME_ENTRY *entry, struct bytes *out)
{
    const ASN1_OBJECT *type = X509_NAME_ENTRY_get_object(entry);
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(entry);
    const char *keyword = attribute_keyword(type);
    char oid[256] = "";
    OBJ_obj2txt(oid, sizeof oid, type, 1);
    bytes_printf(out, "%s=", keyword != NULL ? keyword : oid);
    unsigned char *data = NULL;
    int size = keyword != NULL ? ASN1_STRING_to_UTF8(&data, value) : -1;
    if (size >= 0) {
        append_escaped(data, size, out);
    } else {
        size = i2d_ASN1_PRINTABLE(value, &data);
        bytes_printf(out, "#");
        for (int i = 0; i < size; i++) {
            bytes_printf(out, "%02x", data[i]);
        }
    }
    OPENSSL_free(data);
}

static int component_of(const X509_NAME *name, int index)
{
    return X509_NAME_ENTRY_set(X509_NAME_get_entry(name, index));
}

/* OpenSSL's own RFC 2253 output differs from Java's in keywords, escapes and order, so it would not
 * match ACLs that were written for Kafka. */
void net_tls_append_subject(const X509_NAME *name, struct bytes *out)
{
    bytes_printf(out, "%s", "");
    for (int end = X509_NAME_entry_count(name); end > 0;) {
        int start = end - 1;
        while (start > 0 && component_of(name, start - 1) == component_of(name, start)) {
            start--;
        }
        for (int i = start; i < end; i++) {
            append_attribute(X509_NAME_get_entry(name, i), out);
            bytes_printf(out, "%s", i + 1 < end ? "+" : start > 0 ? "," : "");
        }
        end = start;
    }
}

bool net_tls_validity(const struct net_tls *tls, struct net_tls_validity *out)
{
    const X509 *certificate = SSL_CTX_get0_certificate(tls->ctx);
    if (certificate == NULL) {
        return false;
    }
    const ASN1_TIME *start = X509_get0_notBefore(certificate);
    const ASN1_TIME *end = X509_get0_notAfter(certificate);
    bool early = X509_cmp_current_time(start) >= 0;
    bool expired = X509_cmp_current_time(end) <= 0;
    char name[128];
    char date[32];
    int seconds = 0;
    *out = (struct net_tls_validity){.is_valid = !early && !expired};
    ASN1_TIME_diff(&out->days_left, &seconds, NULL, end);
    net_tls_format_name(X509_get_subject_name(certificate), name);
    net_tls_format_date(early ? start : end, date);
    err_set(&out->text, "the certificate of %s %s %s", name,
            early     ? "is not valid before"
            : expired ? "expired on"
                      : "expires on",
            date);
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_get_extra_chain_certs(tls->ctx, &chain);
    out->is_valid &= !net_tls_is_revoked(tls, SSL_CTX_get0_certificate(tls->ctx), &out->text) &&
                     !net_tls_chain_is_revoked(tls, chain, &out->text);
    return true;
}

void net_tls_find_expiry(const X509 *leaf, const STACK_OF(X509) * chain, struct net_tls_expiry *out)
{
    const X509 *first = leaf;
    struct tm end;
    for (int i = 0; i < sk_X509_num(chain); i++) {
        const X509 *other = sk_X509_value(chain, i);
        if (ASN1_TIME_compare(X509_get0_notAfter(other), X509_get0_notAfter(first)) == -1) {
            first = other;
        }
    }
    out->expires_ms =
        ASN1_TIME_to_tm(X509_get0_notAfter(first), &end) == 1 ? (int64_t)timegm(&end) * 1000 : 0;
    int days = 0;
    int seconds = 0;
    ASN1_TIME_diff(&days, &seconds, X509_get0_notBefore(first), X509_get0_notAfter(first));
    out->lifetime_ms = MAX(days * INT64_C(86400) + seconds, 0) * 1000;
    out->is_issuer = first != leaf;
    net_tls_format_name(X509_get_subject_name(first), out->subject);
}

bool net_tls_describe_own(const struct net_tls *tls, struct net_tls_expiry *out,
                          struct bytes *subject)
{
    const X509 *certificate = SSL_CTX_get0_certificate(tls->ctx);
    STACK_OF(X509) *chain = NULL;
    if (certificate != NULL) {
        SSL_CTX_get_extra_chain_certs(tls->ctx, &chain);
        net_tls_find_expiry(certificate, chain, out);
        net_tls_append_subject(X509_get_subject_name(certificate), subject);
    }
    return certificate != NULL;
}

static bool keeps_alt_names(const X509 *current, const X509 *next)
{
    GENERAL_NAMES *before = X509_get_ext_d2i(current, NID_subject_alt_name, NULL, NULL);
    GENERAL_NAMES *after = X509_get_ext_d2i(next, NID_subject_alt_name, NULL, NULL);
    bool found = true;
    for (int i = 0; found && i < sk_GENERAL_NAME_num(before); i++) {
        GENERAL_NAME *name = sk_GENERAL_NAME_value(before, i);
        found = FIND_INDEX(k, sk_GENERAL_NAME_num(after),
                           GENERAL_NAME_cmp(name, sk_GENERAL_NAME_value(after, k)) == 0) >= 0;
    }
    GENERAL_NAMES_free(before);
    GENERAL_NAMES_free(after);
    return found;
}

struct own_check {
    const struct net_tls *tls;
    const char *host; /* "" to verify a server's certificate without its name, or NULL */
};

static int on_verify_own(int verified, X509_STORE_CTX *store)
{
    const struct own_check *check = X509_STORE_CTX_get_app_data(store);
    return net_tls_review_certificate(check->tls, store, verified != 0, check->host);
}

/* Verifies the keystore's certificate as a node with the same truststore would. Returns an
 * X509_V_ code. */
static int verify_own_certificate(const struct net_tls *tls, int purpose)
{
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_get_extra_chain_certs(tls->ctx, &chain);
    X509 *certificate = SSL_CTX_get0_certificate(tls->ctx);
    if (purpose == X509_PURPOSE_SSL_CLIENT) {
        const struct tls_key *key = net_tls_client_key(tls);
        certificate = key->certificate;
        chain = key->issuers;
    }
    X509_STORE_CTX *store = X509_STORE_CTX_new();
    ASSERT(store != NULL);
    X509_STORE_CTX_init(store, SSL_CTX_get_cert_store(tls->ctx), certificate, chain);
    X509_STORE_CTX_set_purpose(store, purpose);
    struct own_check check = {tls, purpose == X509_PURPOSE_SSL_SERVER ? "" : NULL};
    X509_STORE_CTX_set_app_data(store, &check);
    X509_STORE_CTX_set_verify_cb(store, on_verify_own);
    int result = X509_verify_cert(store) == 1 ? X509_V_OK : X509_STORE_CTX_get_error(store);
    X509_STORE_CTX_free(store);
    ERR_clear_error();
    return result;
}

bool net_tls_names_host(const struct net_tls *tls, const char *host, struct err_text *why)
{
    X509 *certificate = SSL_CTX_get0_certificate(tls->ctx);
    ASSERT(certificate != NULL);
    int has_address = X509_check_ip_asc(certificate, host, 0); /* -2 for a name */
    if (has_address == 1 ||
        (has_address == -2 && (X509_check_host(certificate, host, 0, 0, NULL) == 1 ||
                               net_tls_matches_wildcard(certificate, host)))) {
        return true;
    }
    char name[128];
    net_tls_format_name(X509_get_subject_name(certificate), name);
    return ERR_FAIL(why, false,
                    "the certificate of %s does not name %.200s: use this host's own certificate, "
                    "or add the host to its subject alternative names",
                    name, host);
}

bool net_tls_is_trusted_server(const struct net_tls *tls, const char *host, struct err_text *why)
{
    struct net_tls_validity validity;
    if (net_tls_validity(tls, &validity) && !validity.is_valid) {
        return ERR_FAIL(why, false, "%s: renew it, or correct this host's clock",
                        validity.text.text);
    }
    int result = verify_own_certificate(tls, X509_PURPOSE_SSL_SERVER);
    if (result != X509_V_OK) {
        return ERR_FAIL(why, false,
                        "the truststore does not accept the certificate for a server (%s): add its "
                        "CA to the truststore, and its intermediate certificates to the keystore",
                        X509_verify_cert_error_string(result));
    }
    return net_tls_names_host(tls, host, why);
}

static bool explain_rejection(int result, struct err_text *why)
{
    return ERR_FAIL(why, false,
                    "other nodes with this truststore would reject the certificate (%s): check its "
                    "extended key usage, and that every truststore contains its CA",
                    X509_verify_cert_error_string(result));
}

bool net_tls_is_trusted_node(const struct net_tls *tls, struct err_text *why)
{
    int result = verify_own_certificate(tls, X509_PURPOSE_SSL_SERVER);
    if (result == X509_V_OK && tls->server_verify_mode != SSL_VERIFY_NONE) {
        result = verify_own_certificate(tls, X509_PURPOSE_SSL_CLIENT);
    }
    /* With self-signed certificates, a truststore may list only those of the other nodes. */
    return result == X509_V_OK || result == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT ||
           explain_rejection(result, why);
}

static bool keeps_trust(const struct net_tls *current, const struct net_tls *next, int purpose,
                        struct err_text *why)
{
    int result = verify_own_certificate(next, purpose);
    return result == X509_V_OK || verify_own_certificate(current, purpose) != X509_V_OK ||
           explain_rejection(result, why);
}

bool net_tls_can_replace(const struct net_tls *current, const struct net_tls *next,
                         struct net_tls_allowed_changes allowed, struct err_text *why)
{
    const X509 *before = SSL_CTX_get0_certificate(current->ctx);
    const X509 *after = SSL_CTX_get0_certificate(next->ctx);
    struct net_tls_validity validity;
    if (net_tls_has_older_crl(current, next, why)) {
        return false;
    }
    if (!net_tls_validity(next, &validity)) {
        err_set(why, "the keystore cannot be removed without a restart");
        return before == NULL;
    }
    if (!validity.is_valid) {
        *why = validity.text;
        return false;
    }
    if (before == NULL) {
        return true;
    }
    if (!allowed.subject && X509_subject_name_cmp(before, after) != 0) {
        return ERR_FAIL(why, false,
                        "the new certificate has a different distinguished name, which requires a "
                        "restart or ssl.allow.dn.changes=true");
    }
    if (!allowed.fewer_alt_names && !keeps_alt_names(before, after)) {
        return ERR_FAIL(why, false,
                        "the new certificate lacks a subject alternative name of the current one, "
                        "which requires a restart or ssl.allow.san.changes=true");
    }
    return allowed.loss_of_trust || (keeps_trust(current, next, X509_PURPOSE_SSL_SERVER, why) &&
                                     (next->server_verify_mode == SSL_VERIFY_NONE ||
                                      keeps_trust(current, next, X509_PURPOSE_SSL_CLIENT, why)));
}
