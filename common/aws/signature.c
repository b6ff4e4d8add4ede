#include "common/aws/signature.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <time.h>

struct digest {
    uint8_t bytes[SHA256_DIGEST_LENGTH];
};

static const char *to_hex(struct digest digest, struct arena *arena)
{
    char *hex = arena_alloc(arena, 2 * sizeof digest.bytes + 1);
    for (size_t i = 0; i < sizeof digest.bytes; i++) {
        snprintf(hex + 2 * i, 3, "%02x", digest.bytes[i]);
    }
    return hex;
}

const char *signature_hash(const void *data, size_t size, struct arena *arena)
{
    struct digest digest = {0};
    SHA256(data, size, digest.bytes);
    return to_hex(digest, arena);
}

static struct digest compute_hmac(const void *key, size_t key_size, const char *text)
{
    struct digest digest = {0};
    HMAC(EVP_sha256(), key, (int)key_size, (const uint8_t *)text, strlen(text), digest.bytes, NULL);
    return digest;
}

const char *signature_encode(const char *text, const char *kept, struct arena *arena)
{
    char *encoded = arena_alloc(arena, 3 * strlen(text) + 1);
    for (char *to = encoded; *text != '\0'; text++) {
        unsigned char c = (unsigned char)*text;
        bool is_kept =
            (c < 128 && isalnum(c)) || strchr("-._~", c) != NULL || strchr(kept, c) != NULL;
        to += snprintf(to, 4, is_kept ? "%c" : "%%%02X", c);
    }
    return encoded;
}

void signature_add_header(struct signed_request *request, const char *name, const char *value,
                          struct arena *arena)
{
    if (value != NULL) {
        ASSERT(request->header_count < SIGNATURE_HEADERS_MAX);
        request->headers[request->header_count++] = arena_printf(arena, "%s:%s", name, value);
    }
}

/* Compares only the names, because ':' sorts after '-'. */
static int compare_headers(const void *a, const void *b)
{
    const char *first = *(const char *const *)a;
    const char *second = *(const char *const *)b;
    while (*first == *second && *first != ':') {
        first++;
        second++;
    }
    return (*first == ':' ? 0 : *first) - (*second == ':' ? 0 : *second);
}

/* Returns the hash of the canonical request, and the list of header names in *names. */
static const char *hash_request(struct signed_request *request, const char **names,
                                struct arena *arena)
{
    qsort(request->headers, (size_t)request->header_count, sizeof request->headers[0],
          compare_headers);
    LOCAL_BYTES(canonical);
    bytes_printf(&canonical, "%s\n%s\n%s\n", request->method, request->path, request->query);
    *names = "";
    for (int i = 0; i < request->header_count; i++) {
        const char *header = request->headers[i];
        bytes_printf(&canonical, "%s\n", header);
        *names = arena_printf(arena, "%s%s%.*s", *names, i > 0 ? ";" : "",
                              (int)strcspn(header, ":"), header);
    }
    bytes_printf(&canonical, "\n%s\n%s", *names, request->payload_hash);
    return signature_hash(canonical.data, canonical.size, arena);
}

void signature_sign(struct signed_request *request, const struct credentials *credentials,
                    const char *region, int64_t wall_ms, struct arena *arena)
{
    char timestamp[32] = "";
    struct tm utc;
    strftime(timestamp, sizeof timestamp, "%Y%m%dT%H%M%SZ",
             gmtime_r(&(time_t){wall_ms / 1000}, &utc));
    const char *token = credentials->session_token;
    signature_add_header(request, "x-amz-content-sha256", request->payload_hash, arena);
    signature_add_header(request, "x-amz-date", timestamp, arena);
    signature_add_header(request, "x-amz-security-token", token[0] != '\0' ? token : NULL, arena);

    const char *names = NULL;
    const char *request_hash = hash_request(request, &names, arena);
    const char *date = arena_printf(arena, "%.8s", timestamp);
    const char *scope = arena_printf(arena, "%s/%s/s3/aws4_request", date, region);
    const char *secret = arena_printf(arena, "AWS4%s", credentials->secret_access_key);
    const char *steps[] = {
        region, "s3", "aws4_request",
        arena_printf(arena, "AWS4-HMAC-SHA256\n%s\n%s\n%s", timestamp, scope, request_hash)};
    struct digest digest = compute_hmac(secret, strlen(secret), date);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        digest = compute_hmac(digest.bytes, sizeof digest.bytes, steps[i]);
    }
    const char *authorization =
        arena_printf(arena, " AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%s",
                     credentials->access_key_id, scope, names, to_hex(digest, arena));
    signature_add_header(request, "authorization", authorization, arena);
}
