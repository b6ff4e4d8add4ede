/* The SOCKS 5 handshake: the client negotiates "no authentication" and sends CONNECT, and the proxy
 * replies once it has connected. Replies are read to their exact length, because the bytes after
 * them come from the broker. */
#include "common/net/socks.h"

#include <arpa/inet.h>
#include <sys/socket.h>

enum {
    VERSION = 5,
    NO_AUTHENTICATION = 0,
    CONNECT = 1,
    TYPE_IPV4 = 1,
    TYPE_NAME = 3,
    TYPE_IPV6 = 4,
    /* The number of bytes of the CONNECT reply that must be read to learn its total length. */
    HEAD_BYTES = 5,
    MAX_BYTES = 4 + 1 + 255 + 2
};

enum stage { GREETING, TARGET_HEAD, TARGET_REST, DONE };

struct socks_layer {
    struct net_layer layer;
    enum stage stage;
    uint8_t target[MAX_BYTES];
    size_t target_size;
    uint8_t out[MAX_BYTES];
    size_t out_size; /* bytes that remain to be sent */
    uint8_t in[MAX_BYTES];
    size_t in_size;
    size_t in_wanted;
};

static void queue_request(struct socks_layer *s, const uint8_t *data, size_t size,
                          size_t reply_size)
{
    memcpy(s->out, data, size);
    s->out_size = size;
    s->in_size = 0;
    s->in_wanted = reply_size;
}

static const char *describe_reply_code(uint8_t code)
{
    static const char *const messages[] = {
        [1] = "general failure",
        [2] = "connection not allowed by the proxy's rules",
        [3] = "network unreachable from the proxy",
        [4] = "host unreachable from the proxy",
        [5] = "the connection was refused",
        [6] = "TTL expired",
        [7] = "CONNECT command not supported",
        [8] = "address type not supported",
    };
    return code > 0 && code < sizeof messages / sizeof *messages ? messages[code]
                                                                 : "unknown reply code";
}

static enum net_step fail(enum err error, const char *problem, enum err *reason,
                          struct err_text *why)
{
    *reason = error;
    return ERR_FAIL(why, NET_STEP_FAILED, "SOCKS proxy: %s", problem);
}

/* Processes a complete reply. Returns false if the handshake has failed. */
static bool handle_reply(struct socks_layer *s, enum err *reason, struct err_text *why)
{
    if (s->in[0] != VERSION) {
        fail(ERR_UNSUPPORTED, "the server does not support SOCKS 5", reason, why);
        return false;
    }
    switch (s->stage) {
    case GREETING:
        if (s->in[1] != NO_AUTHENTICATION) {
            fail(ERR_ACCESS, "the proxy requires authentication, which is not supported", reason,
                 why);
            return false;
        }
        queue_request(s, s->target, s->target_size, HEAD_BYTES);
        s->stage = TARGET_HEAD;
        return true;
    case TARGET_HEAD:
        if (s->in[1] != 0) {
            fail(ERR_UNREACHABLE, describe_reply_code(s->in[1]), reason, why);
            return false;
        }
        s->in_wanted += s->in[3] == TYPE_IPV4   ? 3 + 2
                        : s->in[3] == TYPE_IPV6 ? 15 + 2
                                                : (size_t)s->in[4] + 2;
        s->stage = TARGET_REST;
        return true;
    default:
        s->stage = DONE;
        return true;
    }
}

static enum net_step socks_open(struct net_layer *l, int fd, enum err *reason, struct err_text *why)
{
    struct socks_layer *s = CONTAINER_OF(l, struct socks_layer, layer);
    while (s->stage != DONE) {
        bool sends = s->out_size > 0;
        ssize_t n = sends ? send(fd, s->out, s->out_size, MSG_NOSIGNAL)
                          : recv(fd, s->in + s->in_size, s->in_wanted - s->in_size, 0);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0 && errno == EAGAIN) {
            return sends ? NET_STEP_WRITE : NET_STEP_READ;
        }
        if (n < 0) {
            *reason = err_from_errno(errno);
            err_set(why, "SOCKS proxy: connection lost: %s", strerror(errno));
            return NET_STEP_FAILED;
        }
        if (n == 0) {
            return fail(ERR_CLOSED,
                        "connection closed; the proxy may be unable to reach the broker", reason,
                        why);
        }
        if (sends) {
            s->out_size -= (size_t)n;
            memmove(s->out, s->out + n, s->out_size);
            continue;
        }
        s->in_size += (size_t)n;
        if (s->in_size == s->in_wanted && !handle_reply(s, reason, why)) {
            return NET_STEP_FAILED;
        }
    }
    return NET_STEP_OPEN;
}

static void socks_free(struct net_layer *l)
{
    mem_free(CONTAINER_OF(l, struct socks_layer, layer));
}

static const struct net_layer_ops ops = {
    .name = "SOCKS proxy", .open = socks_open, .free = socks_free};

struct net_layer *net_socks_layer(const char *host, uint16_t port)
{
    static const uint8_t greeting[] = {VERSION, 1, NO_AUTHENTICATION};
    struct socks_layer *s = mem_zalloc(sizeof *s);
    uint8_t *at = s->target;
    size_t size = strlen(host);
    ASSERT(size > 0 && size <= 255);
    *at++ = VERSION;
    *at++ = CONNECT;
    *at++ = 0;
    if (inet_pton(AF_INET, host, at + 1) == 1) {
        *at = TYPE_IPV4;
        at += 1 + 4;
    } else if (inet_pton(AF_INET6, host, at + 1) == 1) {
        *at = TYPE_IPV6;
        at += 1 + 16;
    } else {
        *at++ = TYPE_NAME;
        *at++ = (uint8_t)size;
        memcpy(at, host, size);
        at += size;
    }
    *at++ = (uint8_t)(port >> 8);
    *at++ = (uint8_t)port;
    s->layer.ops = &ops;
    s->target_size = (size_t)(at - s->target);
    queue_request(s, greeting, sizeof greeting, 2);
    return &s->layer;
}
