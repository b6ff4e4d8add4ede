/* Translates OpenSSL errors into messages that tell the operator what to fix. */
#include <arpa/inet.h>
#include <time.h>

#include "common/net/tls_internal.h"

enum { NAMES_BYTES = 200 };

void net_tls_format_name(const X509_NAME *name, char out[128])
{
    if (X509_NAME_get_text_by_NID(name, NID_commonName, out, 128) <= 0) {
        X509_NAME_oneline(name, out, 128);
    }
}

void net_tls_format_date(const ASN1_TIME *when, char out[32])
{
    struct tm parts;
    if (ASN1_TIME_to_tm(when, &parts) != 1 ||
        strftime(out, 32, "%Y-%m-%d %H:%M UTC", &parts) == 0) {
        snprintf(out, 32, "%s", "an unreadable date");
    }
}

static void add_name(char out[NAMES_BYTES], const char *name, int size)
{
    size_t used = strlen(out);
    snprintf(out + used, NAMES_BYTES - used, "%s%.*s", used > 0 ? ", " : "", size, name);
}

/* Lists the subject alternative names, such as "kafka-1, 10.0.0.1", or else the common name. */
static void format_alt_names(X509 *certificate, char out[NAMES_BYTES])
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    int count = names != NULL ? sk_GENERAL_NAME_num(names) : 0;
    out[0] = '\0';
    for (int i = 0; i < count; i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        char address[INET6_ADDRSTRLEN];
        if (name->type == GEN_DNS) {
            add_name(out, (const char *)ASN1_STRING_get0_data(name->d.dNSName),
                     ASN1_STRING_length(name->d.dNSName));
        } else if (name->type == GEN_IPADD) {
            int family = ASN1_STRING_length(name->d.iPAddress) == 4 ? AF_INET : AF_INET6;
            bool complete = family == AF_INET || ASN1_STRING_length(name->d.iPAddress) == 16;
            if (complete && inet_ntop(family, ASN1_STRING_get0_data(name->d.iPAddress), address,
                                      sizeof address) != NULL) {
                add_name(out, address, (int)strlen(address));
            }
        }
    }
    GENERAL_NAMES_free(names);
    if (count == 0) {
        char common[128];
        net_tls_format_name(X509_get_subject_name(certificate), common);
        add_name(out, common, (int)strlen(common));
    }
}

void net_tls_describe_verify_error(X509_STORE_CTX *store, const char *host, struct err_text *why)
{
    X509 *certificate = X509_STORE_CTX_get_current_cert(store);
    int error = X509_STORE_CTX_get_error(store);
    const char *peer = host != NULL ? "broker" : "client";
    char subject[128] = "";
    char issuer[128] = "";
    char names[NAMES_BYTES] = "";
    char date[32];
    if (certificate == NULL) {
        err_set(why, "the %s's certificate was rejected: %s", peer,
                X509_verify_cert_error_string(error));
        return;
    }
    net_tls_format_name(X509_get_subject_name(certificate), subject);
    net_tls_format_name(X509_get_issuer_name(certificate), issuer);
    bool is_weak = error == X509_V_ERR_EE_KEY_TOO_SMALL || error == X509_V_ERR_CA_KEY_TOO_SMALL ||
                   error == X509_V_ERR_CA_MD_TOO_WEAK;
    if (is_weak && !net_tls_is_strong_enough(certificate, false, why)) {
        return;
    }
    switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
        net_tls_format_date(X509_get0_notAfter(certificate), date);
        err_set(why, "the certificate of %s expired on %s: the %s needs a new one", subject, date,
                peer);
        break;
    case X509_V_ERR_CERT_NOT_YET_VALID:
        net_tls_format_date(X509_get0_notBefore(certificate), date);
        err_set(why, "the certificate of %s is not valid before %s: check the local clock", subject,
                date);
        break;
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
        format_alt_names(certificate, names);
        err_set(why,
                "the broker's certificate is for %s, not for %s: connect using a name in the "
                "certificate",
                names, host);
        break;
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
        err_set(why,
                "the %s's certificate is signed by %s, which is not trusted: set "
                "ssl.truststore.location to a file that contains this CA",
                peer, issuer);
        break;
    default:
        err_set(why, "the certificate of %s was rejected: %s", subject,
                X509_verify_cert_error_string(error));
        break;
    }
}

enum err net_tls_describe_error(unsigned long error, bool has_client_cert, struct err_text *why)
{
    const char *reason = ERR_reason_error_string(error);
    reason = reason != NULL ? reason : "unknown reason";
    switch (ERR_GET_REASON(error)) {
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_HTTP_REQUEST:
    case SSL_R_PACKET_LENGTH_TOO_LONG:
        return ERR_FAIL(why, ERR_UNSUPPORTED,
                        "the listener does not use TLS: its security.protocol may be PLAINTEXT or "
                        "SASL_PLAINTEXT");
    case SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE:
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
        if (!has_client_cert) {
            return ERR_FAIL(why, ERR_ACCESS,
                            "the broker aborted the TLS handshake (%s): it may require a client "
                            "certificate (set ssl.keystore.location)",
                            reason);
        }
        return ERR_FAIL(
            why, ERR_ACCESS,
            "the broker rejected the client certificate (%s): check that it trusts the issuing CA",
            reason);
    default:
        return ERR_FAIL(why, ERR_ACCESS, "TLS: %s", reason);
    }
}

enum err net_tls_describe_server_error(unsigned long error, struct err_text *why)
{
    const char *reason = ERR_reason_error_string(error);
    reason = reason != NULL ? reason : "unknown reason";
    switch (ERR_GET_REASON(error)) {
    case SSL_R_HTTP_REQUEST:
        return ERR_FAIL(why, ERR_UNSUPPORTED,
                        "the client does not use TLS, and sent an HTTP request: use a TCP health "
                        "check, or HTTPS on metrics.listener");
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_PACKET_LENGTH_TOO_LONG:
        return ERR_FAIL(
            why, ERR_UNSUPPORTED,
            "the client does not use TLS: set its security.protocol to SSL or SASL_SSL");
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
        return ERR_FAIL(
            why, ERR_ACCESS,
            "the client sent no certificate, but ssl.client.auth is 'required': give it a "
            "certificate from a CA in the listener's truststore");
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_NO_SHARED_CIPHER:
        return ERR_FAIL(
            why, ERR_UNSUPPORTED,
            "%s: compare the client's ssl.enabled.protocols and ssl.cipher.suites with the "
            "listener's",
            reason);
    case SSL_R_NO_SUITABLE_SIGNATURE_ALGORITHM:
        return ERR_FAIL(why, ERR_UNSUPPORTED,
                        "the client, or this host's OpenSSL policy, does not allow the type of the "
                        "listener's key: use an RSA or EC key");
    default:
        if (ERR_GET_REASON(error) >= SSL_AD_REASON_OFFSET &&
            ERR_GET_REASON(error) <= SSL_AD_REASON_OFFSET + UINT8_MAX) {
            err_set(why,
                    "the client aborted (%s): check that the listener's certificate is valid, "
                    "names the host that the client uses, and has a CA that the client trusts",
                    reason);
        } else {
            err_set(why, "TLS: %s", reason);
        }
        return ERR_ACCESS;
    }
}
