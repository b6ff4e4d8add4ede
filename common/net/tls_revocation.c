/* Certificate revocation lists (RFC 5280, section 5) from a local file.
 *
 * A certificate is revoked if a list has its issuer's name and its serial number. OpenSSL's own
 * check is not used, because it rejects every certificate of a CA whose list is missing or has
 * expired, which would stop the cluster. Signatures are not verified: the file is trusted as the
 * truststore is, and the certificate of an intermediate CA may be known only to its clients. */
#include "common/net/tls_internal.h"
#include "common/net/tls_store.h"
#include "common/secrets/read_file.h"

static bool parse_crls(struct net_tls *tls, const struct bytes *file)
{
    static const char BEGIN[] = "-----BEGIN";
    bool is_pem = memmem(file->data, file->size, BEGIN, strlen(BEGIN)) != NULL;
    BIO *in = BIO_new_mem_buf(file->data, (int)file->size);
    X509_CRL *crl = NULL;
    char *rest = NULL;
    size_t left = 0;
    do {
        /* The empty password keeps OpenSSL from asking for one on the terminal. */
        crl = is_pem ? PEM_read_bio_X509_CRL(in, NULL, NULL, (char[]){""})
                     : d2i_X509_CRL_bio(in, NULL);
        if (crl != NULL) {
            /* Otherwise the first lookup would sort the list, while other threads read it. */
            sk_X509_REVOKED_sort(X509_CRL_get_REVOKED(crl));
            sk_X509_CRL_push(tls->crls, crl);
        }
        left = (size_t)BIO_get_mem_data(in, &rest);
    } while (crl != NULL && left > 0 && (!is_pem || memmem(rest, left, "-----", 5) != NULL));
    BIO_free(in);
    return crl != NULL;
}

/* A node does not start with a missing, empty or damaged file. A running node refuses such a file,
 * and a list with a lower CRL number than it has. An expired list still applies. */
enum err net_tls_load_crls(struct net_tls *tls, const char *path, net_tls_read_file read_file,
                           void *ctx, struct err_text *text)
{
    LOCAL_BYTES(file);
    enum err e = file_refuse_pipe(path, text);
    if (e == ERR_NONE) {
        e = read_file(ctx, path, &file, text);
    }
    if (e == ERR_NONE && !tls_store_is_binary(file.data, file.size)) {
        e = text_file_accept(path, TEXT_FILE_KEYS, &file, text);
    }
    tls->crls = sk_X509_CRL_new_null();
    if (e == ERR_NONE && (file.size == 0 || !parse_crls(tls, &file))) {
        e = ERR_FAIL(text, ERR_INVALID,
                     "%s: entry %d is not a complete revocation list in PEM or DER format: check "
                     "it with `openssl crl`",
                     path, sk_X509_CRL_num(tls->crls) + 1);
    }
    if (e != ERR_NONE) {
        err_wrap(text, "ssl.crl.location");
    }
    return e;
}

bool net_tls_is_revoked(const struct net_tls *tls, X509 *certificate, struct err_text *why)
{
    for (int i = 0; certificate != NULL && i < sk_X509_CRL_num(tls->crls); i++) {
        if (X509_CRL_get0_by_cert(sk_X509_CRL_value(tls->crls, i), NULL, certificate) == 1) {
            char name[128];
            net_tls_format_name(X509_get_subject_name(certificate), name);
            err_set(why, "the certificate of %s is revoked in ssl.crl.location", name);
            return true;
        }
    }
    return false;
}

bool net_tls_chain_is_revoked(const struct net_tls *tls, const net_tls_chain *chain,
                              struct err_text *why)
{
    return FIND_INDEX(i, sk_X509_num(chain),
                      net_tls_is_revoked(tls, sk_X509_value(chain, i), why)) >= 0;
}

void net_tls_chain_subject(const net_tls_chain *chain, char name[128])
{
    net_tls_format_name(X509_get_subject_name(sk_X509_value(chain, 0)), name);
}

void net_tls_chain_free(net_tls_chain *chain)
{
    sk_X509_pop_free(chain, X509_free);
}

bool net_tls_has_expired_crl(const struct net_tls *tls, struct err_text *why)
{
    for (int i = 0; i < sk_X509_CRL_num(tls->crls); i++) {
        const X509_CRL *crl = sk_X509_CRL_value(tls->crls, i);
        const ASN1_TIME *due = X509_CRL_get0_nextUpdate(crl);
        if (due != NULL && X509_cmp_current_time(due) <= 0) {
            char name[128];
            char date[32];
            net_tls_format_name(X509_CRL_get_issuer(crl), name);
            net_tls_format_date(due, date);
            err_set(why, "the revocation list of %s expired on %s", name, date);
            return true;
        }
    }
    return false;
}

static bool is_indirect(const X509_CRL *crl)
{
    ISSUING_DIST_POINT *scope =
        X509_CRL_get_ext_d2i(crl, NID_issuing_distribution_point, NULL, NULL);
    bool covers_other_issuers = scope != NULL && scope->indirectCRL > 0;
    ISSUING_DIST_POINT_free(scope);
    return covers_other_issuers;
}

/* The indirect list of `cluster init` continues its numbers when a new CA signs it. */
static bool share_numbering(const X509_CRL *a, const X509_CRL *b)
{
    return X509_NAME_cmp(X509_CRL_get_issuer(a), X509_CRL_get_issuer(b)) == 0 ||
           (is_indirect(a) && is_indirect(b));
}

/* Considers the lists that share their numbering with `related`, or all if that is NULL. */
static int64_t find_highest_number(const struct net_tls *tls, const X509_CRL *related)
{
    int64_t highest = 0;
    for (int i = 0; i < sk_X509_CRL_num(tls->crls); i++) {
        const X509_CRL *crl = sk_X509_CRL_value(tls->crls, i);
        ASN1_INTEGER *field = X509_CRL_get_ext_d2i(crl, NID_crl_number, NULL, NULL);
        int64_t number = 0;
        if (field != NULL && ASN1_INTEGER_get_int64(&number, field) == 1 &&
            (related == NULL || share_numbering(related, crl))) {
            highest = MAX(highest, number);
        }
        ASN1_INTEGER_free(field);
    }
    ERR_clear_error();
    return highest;
}

int64_t net_tls_crl_number(const struct net_tls *tls)
{
    return find_highest_number(tls, NULL);
}

const char *net_tls_crl_comment(const struct net_tls *tls, struct arena *arena)
{
    const char *comment = NULL;
    for (int i = 0; comment == NULL && i < sk_X509_CRL_num(tls->crls); i++) {
        ASN1_IA5STRING *field =
            X509_CRL_get_ext_d2i(sk_X509_CRL_value(tls->crls, i), NID_netscape_comment, NULL, NULL);
        if (field != NULL) {
            comment = arena_printf(arena, "%.*s", ASN1_STRING_length(field),
                                   (const char *)ASN1_STRING_get0_data(field));
        }
        ASN1_IA5STRING_free(field);
    }
    ERR_clear_error();
    return comment;
}

bool net_tls_has_older_crl(const struct net_tls *current, const struct net_tls *next,
                           struct err_text *why)
{
    for (int i = 0; i < sk_X509_CRL_num(next->crls); i++) {
        const X509_CRL *crl = sk_X509_CRL_value(next->crls, i);
        int64_t before = find_highest_number(current, crl);
        int64_t after = find_highest_number(next, crl);
        if (after > 0 && after < before) {
            err_set(why,
                    "ssl.crl.location has revocation list %" PRId64 ", but list %" PRId64
                    " is in use: install the newest list, or restart the node to go back",
                    after, before);
            return true;
        }
    }
    return false;
}

static bool lists_serial(const struct net_tls *tls, const X509_REVOKED *entry)
{
    /* The lists are sorted by serial number, so the search changes neither them nor `entry`. */
    return FIND_INDEX(i, sk_X509_CRL_num(tls->crls),
                      OPENSSL_sk_find(
                          (OPENSSL_STACK *)X509_CRL_get_REVOKED(sk_X509_CRL_value(tls->crls, i)),
                          entry) >= 0) >= 0;
}

bool net_tls_keeps_revocations(const struct net_tls *current, const struct net_tls *next)
{
    for (int i = 0; i < sk_X509_CRL_num(current->crls); i++) {
        const STACK_OF(X509_REVOKED) *entries =
            X509_CRL_get_REVOKED(sk_X509_CRL_value(current->crls, i));
        if (FIND_INDEX(k, sk_X509_REVOKED_num(entries),
                       !lists_serial(next, sk_X509_REVOKED_value(entries, k))) >= 0) {
            return false;
        }
    }
    return true;
}
