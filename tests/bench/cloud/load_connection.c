#include "tests/bench/cloud/load_connection.h"

#include <fcntl.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>

#include "common/client/sasl_client.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/sasl_authenticate.h"
#include "common/wire/messages/sasl_handshake.h"
#include "tests/bench/cloud/system_calls.h"

void load_connection_encode(int16_t key, int16_t version, int32_t correlation_id,
                            const void *request, struct wire_out *out)
{
    struct wire_request_header header = {key, version, correlation_id, wire_str("load")};
    size_t length_at = out->bytes.size;
    wire_put_i32(out, 0);
    wire_put_request_header(out, &header);
    enum err error = wire_encode(wire_api_of(key)->request, version, request, out);
    ASSERT(error == ERR_NONE);
    wire_patch_i32(out, length_at, (int32_t)(out->bytes.size - length_at - sizeof(int32_t)));
}

void *load_connection_decode(int16_t key, int16_t version, int32_t correlation_id,
                             struct wire_in frame, struct arena *arena)
{
    const struct wire_message *schema = wire_api_of(key)->response;
    void *response = arena_alloc(arena, wire_message_size(schema));
    int32_t id;
    if (wire_get_response_header(&frame, key, version, &id) != ERR_NONE ||
        wire_decode(schema, version, &frame, response, arena) != ERR_NONE || id != correlation_id) {
        errx(1, "a response for API key %d is malformed or out of order", key);
    }
    return response;
}

/* Returns the bytes that a read or a write has moved, or 0 if it would have blocked. */
static size_t check_transfer(const struct load_connection *connection, ssize_t result)
{
    if (result > 0) {
        return (size_t)result;
    }
    bool would_block = result < 0 && errno == EAGAIN;
    if (connection->tls != NULL) {
        int error = SSL_get_error(connection->tls, (int)result);
        would_block = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE;
    }
    if (!would_block) {
        errx(1, "the broker closed a connection");
    }
    return 0;
}

size_t load_connection_send(struct load_connection *connection, const uint8_t *data, size_t size)
{
    if (connection->tls == NULL) {
        return check_transfer(connection, send(connection->fd, data, size, 0));
    }
    return check_transfer(connection, SSL_write(connection->tls, data, (int)size));
}

size_t load_connection_receive(struct load_connection *connection, uint8_t *data, size_t capacity)
{
    if (connection->tls == NULL) {
        return check_transfer(connection, recv(connection->fd, data, capacity, 0));
    }
    size_t size = 0, record_size;
    do {
        record_size = check_transfer(
            connection, SSL_read(connection->tls, data + size, (int)(capacity - size)));
        size += record_size;
    } while (record_size > 0 && size < capacity);
    return size;
}

/* Exchanges one small request over TLS, while the socket still blocks. */
static void *call(struct load_connection *connection, int16_t key, int16_t version,
                  const void *request, struct arena *arena)
{
    struct wire_out out = {0};
    load_connection_encode(key, version, 0, request, &out);
    size_t sent = load_connection_send(connection, out.bytes.data, out.bytes.size);
    ASSERT(sent == out.bytes.size);
    bytes_free(&out.bytes);
    uint32_t length;
    load_connection_receive(connection, (uint8_t *)&length, sizeof length);
    uint8_t *frame = arena_alloc(arena, ntohl(length));
    size_t size = load_connection_receive(connection, frame, ntohl(length));
    return load_connection_decode(key, version, 0, wire_in_of(frame, size), arena);
}

static void fill_nonce(UNUSED void *ctx, uint8_t *to, size_t size)
{
    int result = RAND_bytes(to, (int)size);
    ASSERT(result == 1);
}

/* All connections share the credentials, which cache the salted password. */
static struct client_credentials *shared_credentials(void)
{
    static struct client_credentials *credentials;
    struct client_credentials_options options = {
        .mechanism = "SCRAM-SHA-512", .user = "app", .password = "secret", .random = fill_nonce};
    struct err_text why;
    if (credentials == NULL && client_credentials_new(&options, &credentials, &why) != ERR_NONE) {
        errx(1, "%s", why.text);
    }
    return credentials;
}

static void log_in(struct load_connection *connection, const char *host)
{
    LOCAL_ARENA(arena);
    struct client_sasl *sasl = client_sasl_start(shared_credentials(), host);
    call(connection, WIRE_API_VERSIONS, 0, &(struct api_versions_request){0}, &arena);
    struct sasl_handshake_request handshake = {.mechanism = wire_str(sasl->mechanism)};
    const struct sasl_handshake_response *offer =
        call(connection, WIRE_SASL_HANDSHAKE, 1, &handshake, &arena);
    if (offer->error_code != KAFKA_NONE) {
        errx(1, "the listener does not offer %s", sasl->mechanism);
    }
    LOCAL_BYTES(reply);
    struct slice challenge = {0};
    struct err_text why;
    enum client_sasl_step step;
    while ((step = sasl->step(sasl, challenge, &reply, &why)) == CLIENT_SASL_SEND) {
        struct sasl_authenticate_request request = {
            .auth_bytes = {reply.data, (int32_t)reply.size}};
        const struct sasl_authenticate_response *response =
            call(connection, WIRE_SASL_AUTHENTICATE, 0, &request, &arena);
        if (response->error_code != KAFKA_NONE) {
            errx(1, "the login of %s failed with error code %d", sasl->user,
                 (int)response->error_code);
        }
        challenge =
            (struct slice){NULL, response->auth_bytes.data, (size_t)response->auth_bytes.size};
        reply.size = 0;
    }
    if (step != CLIENT_SASL_DONE) {
        errx(1, "%s", why.text);
    }
    sasl->free(sasl);
}

static SSL_CTX *shared_tls_context(void)
{
    static SSL_CTX *context;
    if (context == NULL) {
        context = SSL_CTX_new(TLS_client_method());
        char groups[] = "X25519"; /* Most clients prefer this group, whatever openssl.cnf says. */
        SSL_CTX_set1_groups_list(context, groups);
        SSL_CTX_set_mode(context,
                         SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
        SSL_CTX_set_read_ahead(context, 1);
        SSL_CTX_set_default_read_buffer_len(context, 256 << 10);
    }
    return context;
}

struct load_connection load_connection_open(const char *host, int port, bool is_secured)
{
    struct load_connection connection = {.fd = connect_to(ipv4_address(host, port))};
    if (connection.fd < 0) {
        err(1, "cannot connect to %s:%d", host, port);
    }
    if (is_secured) {
        connection.tls = SSL_new(shared_tls_context());
        if (SSL_set_fd(connection.tls, connection.fd) != 1 || SSL_connect(connection.tls) != 1) {
            errx(1, "the TLS handshake with %s:%d failed", host, port);
        }
        log_in(&connection, host);
    }
    if (fcntl(connection.fd, F_SETFL, O_NONBLOCK) != 0) {
        err(1, "cannot set O_NONBLOCK");
    }
    return connection;
}
