/* A durable echo server, the smallest application of broker/env, and its client. The server appends
 * each frame to a file and echoes it after the sync, so every echoed frame must survive a crash.
 *
 * The file holds records of {int32 size, uint32 crc32c, bytes}; a torn tail is truncated at
 * startup. Frames that arrive during a write are batched into the next one (group commit). */
#pragma once

#include "broker/env/env.h"

struct echo;

/* Opens and recovers `path`, whose directory must exist, and listens on host:port. Then calls
 * `ready` once, with an error message or NULL. */
struct echo *echo_new(struct env *env, const char *path, const char *host, uint16_t port,
                      void (*ready)(void *ctx, const char *error), void *ctx);
uint16_t echo_port(const struct echo *echo);
/* Returns true if no job is pending. The server may be freed only then or after a simulated
 * crash. */
bool echo_idle(const struct echo *echo);
/* Returns the error that stopped the server, or NULL. */
const char *echo_failed(const struct echo *echo);
void echo_free(struct echo *echo);

/* Calls `each` for every record in the valid prefix of the data. Returns the prefix's size in
 * bytes. */
size_t echo_scan(const uint8_t *data, size_t size,
                 void (*each)(void *ctx, const uint8_t *record, size_t record_size), void *ctx);

/* A client that pipelines `total` numbered frames. After a disconnect it reconnects and resends the
 * frames that were not echoed. */
struct echo_client {
    struct env *env;
    const char *host;
    uint16_t port;
    uint32_t total;
    uint32_t acked; /* Number of frames echoed correctly and in order. */
    uint32_t sent;
    uint32_t connects;
    bool finished; /* All frames have been echoed. */
    bool broken;   /* An unexpected frame was received. */
    bool open;
    env_conn conn;
    struct env_timer again;
};

void echo_client_start(struct echo_client *client, struct env *env, const char *host, uint16_t port,
                       uint32_t total);
void echo_client_stop(struct echo_client *client);
/* echo_frame generates the contents of frame n and returns its size, at most ECHO_FRAME_MAX. */
enum { ECHO_FRAME_MAX = 9000 };
size_t echo_frame(uint32_t n, uint8_t to[ECHO_FRAME_MAX]);
