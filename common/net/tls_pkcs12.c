#include "common/net/tls_pkcs12.h"

#include <openssl/pkcs12.h>
#include <openssl/x509v3.h>

#include "common/net/tls_store.h"

#define DAMAGED "the PKCS 12 store is damaged; check it with `keytool -list`"
/* keytool marks the certificates that it imports as trusted with this attribute. */
#define TRUSTED_KEY_USAGE "2.16.840.1.113894.746875.1.1"

struct contents {
    STACK_OF(PKCS12_SAFEBAG) * key_bags;
    STACK_OF(X509) * certificates; /* Each carries the local key id of its bag, if there is one. */
    bool is_partial;               /* An encrypted part was skipped for lack of a password. */
};

/* Call this after a failed decryption, with the number of earlier calls. Returns true if another
 * attempt with *password may succeed. Programs encode the empty password in two ways. */
static bool prepare_retry(int attempt, const char **password)
{
    if (attempt == 0) {
        tls_store_enable_legacy_ciphers();
        return true;
    }
    bool is_empty = *password != NULL && **password == '\0';
    *password = NULL;
    return is_empty;
}

static const char *verify_mac(PKCS12 *file, const char *password)
{
    if (!PKCS12_mac_present(file) || PKCS12_verify_mac(file, password, -1) == 1 ||
        (password[0] == '\0' && PKCS12_verify_mac(file, NULL, 0) == 1)) {
        return NULL;
    }
    const X509_ALGOR *algorithm = NULL;
    PKCS12_get0_mac(NULL, &algorithm, NULL, NULL, file);
    return EVP_get_digestbyobj(algorithm->algorithm) != NULL
               ? TLS_WRONG_PASSWORD
               : "the password is wrong, or the store's MAC algorithm needs a later OpenSSL, as "
                 "PBMAC1 needs 3.4; export the store again with `-macalg sha256`";
}

static const ASN1_OCTET_STRING *find_key_id(const PKCS12_SAFEBAG *bag)
{
    const ASN1_TYPE *id = PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID);
    return id != NULL && id->type == V_ASN1_OCTET_STRING ? id->value.octet_string : NULL;
}

static void add_reference(STACK_OF(X509) * to, X509 *certificate)
{
    X509_add_cert(to, certificate, X509_ADD_FLAG_UP_REF);
}

static bool add_certificate(struct tls_store *store, struct contents *contents,
                            const PKCS12_SAFEBAG *bag)
{
    X509 *certificate = PKCS12_SAFEBAG_get1_cert(bag);
    if (certificate == NULL) {
        return false;
    }
    const ASN1_OCTET_STRING *id = find_key_id(bag);
    if (id != NULL) {
        X509_keyid_set1(certificate, id->data, id->length);
    }
    sk_X509_push(contents->certificates, certificate);
    ASN1_OBJECT *mark = OBJ_txt2obj(TRUSTED_KEY_USAGE, 1);
    if (!store->is_keystore &&
        X509at_get_attr_by_OBJ(PKCS12_SAFEBAG_get0_attrs(bag), mark, -1) >= 0) {
        add_reference(store->trusted, certificate);
    }
    ASN1_OBJECT_free(mark);
    return true;
}

static const char *read_safe(struct tls_store *store, struct contents *contents, PKCS7 *safe,
                             const char *password)
{
    STACK_OF(PKCS12_SAFEBAG) *bags = NULL;
    if (PKCS7_type_is_encrypted(safe)) {
        int attempt = 0;
        do {
            bags = PKCS12_unpack_p7encdata(safe, password, -1);
        } while (bags == NULL && prepare_retry(attempt++, &password));
        if (bags == NULL && !store->is_keystore && store->password == NULL) {
            contents->is_partial = true;
            return NULL;
        }
    } else {
        bags = PKCS12_unpack_p7data(safe);
    }
    const char *problem = bags != NULL ? NULL : TLS_WRONG_PASSWORD;
    for (int i = 0; i < sk_PKCS12_SAFEBAG_num(bags); i++) {
        PKCS12_SAFEBAG *bag = sk_PKCS12_SAFEBAG_value(bags, i);
        int type = PKCS12_SAFEBAG_get_nid(bag);
        if (type == NID_keyBag || type == NID_pkcs8ShroudedKeyBag) {
            sk_PKCS12_SAFEBAG_push(contents->key_bags, bag);
            continue;
        }
        if (type == NID_certBag && !add_certificate(store, contents, bag)) {
            problem = DAMAGED;
        }
        PKCS12_SAFEBAG_free(bag);
    }
    sk_PKCS12_SAFEBAG_free(bags);
    return problem;
}

/* Returns the certificate with the bag's key id, or else the first one for `key`, or NULL. */
static X509 *find_certificate(const struct contents *contents, const PKCS12_SAFEBAG *key_bag,
                              const EVP_PKEY *key)
{
    const ASN1_OCTET_STRING *id = find_key_id(key_bag);
    X509 *found = NULL;
    for (int i = 0; i < sk_X509_num(contents->certificates); i++) {
        X509 *certificate = sk_X509_value(contents->certificates, i);
        int size = 0;
        const unsigned char *own_id = X509_keyid_get0(certificate, &size);
        if (id != NULL && own_id != NULL && size == id->length &&
            memcmp(own_id, id->data, (size_t)size) == 0) {
            return certificate;
        }
        if (found == NULL && key != NULL && X509_check_private_key(certificate, key) == 1) {
            found = certificate;
        }
    }
    return found;
}

static bool may_have_issued(X509 *issuer, X509 *certificate)
{
    const ASN1_OCTET_STRING *wanted = X509_get0_authority_key_id(certificate);
    const ASN1_OCTET_STRING *id = X509_get0_subject_key_id(issuer);
    return X509_NAME_cmp(X509_get_subject_name(issuer), X509_get_issuer_name(certificate)) == 0 &&
           (wanted == NULL || id == NULL || ASN1_OCTET_STRING_cmp(wanted, id) == 0);
}

/* Returns the first issuer that is not in the chain yet, and prefers one that has not expired. */
static X509 *find_issuer(const struct contents *contents, X509 *certificate, STACK_OF(X509) * chain)
{
    X509 *expired = NULL;
    for (int i = 0; i < sk_X509_num(contents->certificates); i++) {
        X509 *issuer = sk_X509_value(contents->certificates, i);
        bool is_candidate = may_have_issued(issuer, certificate);
        for (int k = 0; is_candidate && k < sk_X509_num(chain); k++) {
            is_candidate = X509_cmp(issuer, sk_X509_value(chain, k)) != 0;
        }
        if (is_candidate && X509_cmp_current_time(X509_get0_notAfter(issuer)) > 0) {
            return issuer;
        }
        expired = is_candidate ? issuer : expired;
    }
    return expired;
}

static PKCS8_PRIV_KEY_INFO *decrypt_key(const PKCS12_SAFEBAG *bag, const char *password)
{
    PKCS8_PRIV_KEY_INFO *info = NULL;
    int attempt = 0;
    do {
        info = PKCS12_decrypt_skey(bag, password, -1);
    } while (info == NULL && prepare_retry(attempt++, &password));
    return info;
}

static const char *read_key(const struct tls_store *store, const PKCS12_SAFEBAG *bag,
                            EVP_PKEY **key)
{
    const PKCS8_PRIV_KEY_INFO *plain = PKCS12_SAFEBAG_get0_p8inf(bag);
    PKCS8_PRIV_KEY_INFO *info =
        plain != NULL ? NULL : decrypt_key(bag, tls_store_key_password(store));
    /* keytool ignores -keypass for this format, which its users do not always notice. */
    if (plain == NULL && info == NULL && store->key_password != NULL && store->password != NULL) {
        info = decrypt_key(bag, store->password);
    }
    if (plain == NULL && info == NULL) {
        return TLS_WRONG_KEY_PASSWORD;
    }
    *key = EVP_PKCS82PKEY(plain != NULL ? plain : info);
    PKCS8_PRIV_KEY_INFO_free(info);
    return *key != NULL ? NULL : TLS_UNKNOWN_KEY_TYPE;
}

static const char *add_key(struct tls_store *store, const struct contents *contents,
                           PKCS12_SAFEBAG *bag)
{
    EVP_PKEY *key = NULL;
    const char *problem = read_key(store, bag, &key);
    STACK_OF(X509) *chain = sk_X509_new_null();
    for (X509 *at = find_certificate(contents, bag, key); at != NULL;) {
        add_reference(chain, at);
        at = X509_self_signed(at, 0) == 1 ? NULL : find_issuer(contents, at, chain);
    }
    char *alias = PKCS12_get_friendlyname(bag);
    tls_store_add_key(store, key, chain, alias != NULL ? alias : "",
                      alias != NULL ? strlen(alias) : 0);
    OPENSSL_free(alias);
    return problem;
}

static void complete_truststore(struct tls_store *store, const struct contents *contents)
{
    /* Java trusts a key's own certificate, but not its issuers. */
    int key_count = sk_PKCS12_SAFEBAG_num(contents->key_bags);
    for (int i = 0; i < key_count; i++) {
        X509 *own =
            find_certificate(contents, sk_PKCS12_SAFEBAG_value(contents->key_bags, i), NULL);
        if (own != NULL) {
            add_reference(store->trusted, own);
        }
    }
    /* `openssl pkcs12 -export -nokeys` marks nothing, and its output has no other purpose. */
    if (key_count == 0 && sk_X509_num(store->trusted) == 0 && !contents->is_partial) {
        X509_add_certs(store->trusted, contents->certificates, X509_ADD_FLAG_UP_REF);
    }
}

static const char *read_entries(struct tls_store *store, const PKCS12 *file, const char *password)
{
    struct contents contents = {sk_PKCS12_SAFEBAG_new_null(), sk_X509_new_null(), false};
    STACK_OF(PKCS7) *safes = PKCS12_unpack_authsafes(file);
    const char *problem = safes != NULL ? NULL : DAMAGED;
    for (int i = 0; problem == NULL && i < sk_PKCS7_num(safes); i++) {
        problem = read_safe(store, &contents, sk_PKCS7_value(safes, i), password);
    }
    if (store->is_keystore) {
        for (int i = 0; problem == NULL && i < sk_PKCS12_SAFEBAG_num(contents.key_bags); i++) {
            problem = add_key(store, &contents, sk_PKCS12_SAFEBAG_value(contents.key_bags, i));
        }
    } else {
        complete_truststore(store, &contents);
    }
    sk_PKCS7_pop_free(safes, PKCS7_free);
    sk_PKCS12_SAFEBAG_pop_free(contents.key_bags, PKCS12_SAFEBAG_free);
    sk_X509_pop_free(contents.certificates, X509_free);
    return problem;
}

const char *pkcs12_read(struct tls_store *store)
{
    const unsigned char *at = store->data;
    PKCS12 *file = d2i_PKCS12(NULL, &at, (long)store->size);
    if (file == NULL) {
        return "the format is not PEM, PKCS 12, JKS or JCEKS; convert the file to PKCS12 with "
               "`keytool -importkeystore`";
    }
    const char *password =
        store->password != NULL ? store->password : tls_store_key_password(store);
    const char *problem =
        store->is_keystore || store->password != NULL ? verify_mac(file, password) : NULL;
    problem = problem != NULL ? problem : read_entries(store, file, password);
    PKCS12_free(file);
    return problem;
}
