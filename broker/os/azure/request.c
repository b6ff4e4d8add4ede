#include "broker/os/azure/request.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <time.h>

#include "broker/os/azure/azure_identity.h"
#include "common/aws/signature.h"
#include "common/base/base64.h"
#include "common/base/http_text.h"

#define API_VERSION      "2021-12-02"
#define ADDRESS_SETTINGS "rsm.config.storage.azure.account.name and endpoint.url"

static const struct store_failure FAILURES[] = {
    {"BlobNotFound", 0, ERR_NOT_FOUND, false, REMEDY_OBJECT},
    {"InvalidBlockList", 0, ERR_IO, false, REMEDY_UPLOAD},
    {"ContainerNotFound", 0, ERR_INVALID, false, REMEDY_BUCKET},
    {"ContainerBeingDeleted", 0, ERR_INVALID, false, REMEDY_BUCKET},
    {"AuthenticationFailed", 0, ERR_ACCESS, false, REMEDY_CREDENTIALS},
    {"InvalidAuthenticationInfo", 0, ERR_ACCESS, true, REMEDY_CREDENTIALS},
    {"AuthorizationFailure", 0, ERR_ACCESS, false, REMEDY_FIREWALL},
    {"AuthorizationSourceIPMismatch", 0, ERR_ACCESS, false, REMEDY_FIREWALL},
    {"BlobArchived", 0, ERR_IO, false, REMEDY_ARCHIVE},
    {"BlobBeingRehydrated", 0, ERR_IO, false, REMEDY_ARCHIVE},
    {"BlobImmutableDueToPolicy", 0, ERR_ACCESS, false, REMEDY_PROTECTION},
    {"BlobImmutableDueToLegalHold", 0, ERR_ACCESS, false, REMEDY_PROTECTION},
    {"SnapshotsPresent", 0, ERR_ACCESS, false, REMEDY_PROTECTION},
    {"LeaseIdMissing", 0, ERR_ACCESS, false, REMEDY_PROTECTION},
    {"Md5Mismatch", 0, ERR_CORRUPT, true, REMEDY_NETWORK},
    {"OperationTimedOut", 0, ERR_TIMEOUT, true, REMEDY_WAIT},
};

/* The x-ms-* headers are added in the sorted order that the signature needs. */
static void add_headers(const struct store_exchange *x, struct signed_request *out)
{
    const struct store_request *request = x->request;
    char date[40] = "";
    struct tm utc;
    time_t now_s = (store_request_now_ms(x) + x->clock_offset_ms) / 1000;
    strftime(date, sizeof date, "%a, %d %b %Y %T GMT", gmtime_r(&now_s, &utc));
    signature_add_header(out, "content-md5", x->content_md5, x->arena);
    signature_add_header(out, "content-type", x->content_type, x->arena);
    signature_add_header(out, "if-none-match", request->requires_absence ? "*" : NULL, x->arena);
    signature_add_header(out, "x-ms-blob-type", request->creates_object ? "BlockBlob" : NULL,
                         x->arena);
    signature_add_header(out, "x-ms-date", date, x->arena);
    signature_add_header(out, "x-ms-range", request->range, x->arena);
    signature_add_header(out, "x-ms-version", API_VERSION, x->arena);
}

/* Appends "\nNAME:VALUE" for each parameter of a sorted query, without the percent-encoding. */
static void append_parameters(struct bytes *out, const char *query)
{
    bytes_printf(out, "\n");
    for (const char *at = query; *at != '\0'; at++) {
        int decoded = *at == '&' ? '\n' : *at == '=' ? ':' : (unsigned char)*at;
        if (*at == '%') {
            ASSERT(at[1] != '\0' && at[2] != '\0');
            decoded = (int)strtol((char[]){at[1], at[2], '\0'}, NULL, 16);
            at += 2;
        }
        bytes_printf(out, "%c", decoded);
    }
}

/* Returns the value of the Authorization header. */
static const char *sign_with_key(const struct azure_config *config, const struct store_exchange *x,
                                 const struct signed_request *request)
{
    LOCAL_BYTES(text);
    size_t body_size = x->request->body_size;
    /* Each of eleven standard headers has a line, which is empty if the header is not sent. */
    bytes_printf(&text, "%s\n\n\n%s\n%s\n%s\n\n\n\n%s\n\n\n", request->method,
                 body_size > 0 ? arena_printf(x->arena, "%zu", body_size) : "",
                 x->content_md5 != NULL ? x->content_md5 : "",
                 x->content_type != NULL ? x->content_type : "",
                 x->request->requires_absence ? "*" : "");
    FOR_EACH(header, request->headers, request->header_count) {
        if (starts_with(*header, "x-ms-")) {
            bytes_printf(&text, "%s\n", *header);
        }
    }
    bytes_printf(&text, "/%s%s", config->account, request->path);
    if (x->request->query != NULL) {
        append_parameters(&text, x->request->query);
    }
    uint8_t digest[SHA256_DIGEST_LENGTH] = {0};
    HMAC(EVP_sha256(), config->key, (int)config->key_size, text.data, text.size, digest, NULL);
    LOCAL_BYTES(encoded);
    base64_append(&encoded, digest, sizeof digest);
    return arena_printf(x->arena, " SharedKey %s:%s", config->account, encoded.data);
}

static const char *add_query(const char *url, const char *query, struct arena *arena)
{
    return query != NULL
               ? arena_printf(arena, "%s%c%s", url, strchr(url, '?') != NULL ? '&' : '?', query)
               : url;
}

static enum err prepare_request(struct store_exchange *x, struct http_request *http,
                                struct err_text *text)
{
    const struct azure_store *store = CONTAINER_OF(x->store, struct azure_store, http);
    const struct azure_config *config = &store->config;
    struct arena *arena = x->arena;
    const char *url = store->container_url;
    if (x->request->key != NULL) {
        url = arena_printf(arena, "%s/%s", url, http_text_encode(x->request->key, "/", arena));
    }
    struct signed_request request = {.method = http->method,
                                     .path = strchr(url + strlen("https://"), '/')};
    add_headers(x, &request);
    http->url = add_query(url, x->request->query, arena);
    http->tls.truststore.path = config->ca_file;
    http->tls.truststore.password = config->ca_file_password;
    x->credentials.origin = config->secret_setting;
    if (config->key_size > 0) {
        signature_add_header(&request, "authorization", sign_with_key(config, x, &request), arena);
    } else if (config->sas_token[0] != '\0') {
        http->url = add_query(http->url, config->sas_token, arena);
        /* This withholds a server's message that quotes the token, however it is encoded. */
        snprintf(x->credentials.session_token, sizeof x->credentials.session_token, "sig=");
    } else {
        RETURN_IF_ERROR(azure_identity_get_token(x, &http->tls, text));
        signature_add_header(&request, "authorization",
                             arena_printf(arena, " Bearer %s", x->credentials.session_token),
                             arena);
    }
    http->headers = arena_dup(arena, request.headers, sizeof request.headers);
    return ERR_NONE;
}

const struct store_protocol AZURE_PROTOCOL = {
    .prepare = prepare_request,
    .failures = FAILURES,
    .failure_count = ARRAY_LENGTH(FAILURES),
    .document_max_bytes = 16 << 20, /* Azure lists up to 100,000 staged blocks at once. */
    .remedies = {
        [REMEDY_BUCKET] =
            "create the container, or correct rsm.config.storage.azure.container.name",
        [REMEDY_CREDENTIALS] = "correct or renew the credentials from ",
        [REMEDY_FIREWALL] =
            "check the account's network rules, and correct or renew the credentials from ",
        [REMEDY_ENDPOINT] = ("check " ADDRESS_SETTINGS),
        [REMEDY_OPTIONS] = ("check that the account supports block blobs, and " ADDRESS_SETTINGS),
        [REMEDY_CERTIFICATE] = "check the endpoint's certificate, or set javax.net.ssl.trustStore",
        [REMEDY_CONNECTION] = ("check the network, any proxy, and " ADDRESS_SETTINGS),
        [REMEDY_PROTECTION] = "remove the blob's snapshots, lease or immutability policy",
    }};
