/* A connection of bench_load, and the frames on it. Any failure ends the program with status 1. */
#pragma once

#include "common/wire/wire.h"

struct load_connection {
    int fd;
    struct ssl_st *tls; /* NULL for plaintext */
};

/* Blocks until the connection is ready for requests. A secured one uses TLS without verifying the
 * certificate, and logs in with SCRAM-SHA-512 as the user of tests/bench/secured/testbed.py. */
struct load_connection load_connection_open(const char *host, int port, bool is_secured);
/* Returns the bytes sent, or 0 if the socket is full. */
size_t load_connection_send(struct load_connection *connection, const uint8_t *data, size_t size);
/* Returns the bytes received. They are fewer than `capacity` only if no more have arrived. */
size_t load_connection_receive(struct load_connection *connection, uint8_t *data, size_t capacity);

/* Appends a request with its length and header to `out`. */
void load_connection_encode(int16_t key, int16_t version, int32_t correlation_id,
                            const void *request, struct wire_out *out);
/* Decodes a frame without its length. The response is in `arena`, and points into the frame. */
void *load_connection_decode(int16_t key, int16_t version, int32_t correlation_id,
                             struct wire_in frame, struct arena *arena);
