/* A fixture with an event loop and a listener on an ephemeral port, which records all connection
 * events. Server and clients share the loop, and UNTIL runs it until a condition holds. */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/mem.h"
#include "common/net/net.h"

enum { FRAMES_KEPT = 1024, MAX_FRAME = 16 << 20 };

/* One endpoint of a connection, and the events that it has received. */
struct side {
    struct net_conn *conn; /* NULL while there is no connection */
    struct fixture *f;
    int connected;
    int drained;
    int closed;
    enum err reason;
    char why[512];
    struct net_peer peer;
    int frames;
    size_t frame_bytes;
    struct buf *kept[FRAMES_KEPT];
    /* Takes ownership of each frame. If NULL, frames are stored in `kept`. */
    void (*on_frame)(struct side *side, struct buf *frame);
};

struct fixture {
    uv_loop_t loop;
    uv_timer_t guard;
    struct net *net;
    struct net_listener *listener;
    struct side server; /* the first accepted connection */
    struct side client;
    int accepted;
    /* An optional hook for each accepted connection, which returns the context for its event
     * callbacks. Without it, the connection's events are recorded in `server`. */
    void *(*on_accept)(struct fixture *f, struct net_conn *conn);
    int lines; /* number of lines that the net module has logged */
    char line[1024];
};

extern const struct net_conn_events side_events;

void *fixture_accepted(void *ctx, struct net_conn *conn, const struct net_peer *peer);
struct fixture *fixture_new(void);
void fixture_free(struct fixture *f);
void side_connect(struct side *side, const char *host, uint16_t port);
/* Connects `client` to the listener and waits until it has been accepted. */
void fixture_connect(struct fixture *f);
/* Connects a plain blocking socket to the listener, waits until it is accepted, and returns its
 * file descriptor. */
int fixture_raw(struct fixture *f);
/* Returns a blocking socket that is still in the listener's backlog. */
int fixture_raw_waiting(struct fixture *f);
/* Sends a frame of `size` bytes of test data that is generated from `seed`. */
void side_send(struct side *side, size_t size, uint8_t seed);
struct buf *pattern(size_t size, uint8_t seed);
void assert_pattern(const uint8_t *data, size_t size, size_t from, uint8_t seed);
void side_close(struct side *side, bool flush_first);
struct net_piece piece_of(struct buf *b); /* takes ownership of `b` */
void length_of(uint32_t size, uint8_t to[4]);

#define UNTIL(f, cond)                                                                             \
    do {                                                                                           \
        while (!(cond)) {                                                                          \
            uv_run(&(f)->loop, UV_RUN_ONCE);                                                       \
        }                                                                                          \
    } while (0)

/* Runs `rounds` iterations of the event loop without blocking. */
void fixture_spin(struct fixture *f, int rounds);
