/* A simulated connection: two endpoints and the packets in flight between them. */
#pragma once

#include "tests/sim/env/sim_internal.h"

/* One entry in an endpoint's send queue. */
struct sim_chunk {
    struct list all;
    struct env_send_part piece; /* The chunk owns the buffer or file reference. */
    uint32_t sent;
};

enum sim_packet_kind { PACKET_OPEN, PACKET_DATA, PACKET_FIN, PACKET_RESET, PACKET_HALF_CLOSE };

struct sim_packet {
    struct list all;
    enum sim_packet_kind kind;
    int64_t arrives_us;
    size_t size;
    uint8_t data[];
};

/* One endpoint of a connection. It is `owned` while the application holds a handle to it; after
 * that it only flushes queued output. */
struct sim_end {
    struct sim_link *link;
    struct sim_node *node;
    bool owned;
    /* The application closed the connection; FIN is sent after the queued output. */
    bool flushing;
    bool connected; /* The handshake is complete, so data may be sent. */
    bool dead;      /* No further packets will be sent. */
    bool paused;
    bool was_high;
    /* A FIN or reset arrived. It is reported after the remaining input has been read. */
    bool ended;
    const char *ended_why;
    bool awaits_half_close; /* PACKET_HALF_CLOSE is sent after the queued output. */
    /* That packet arrived. It is reported like `ended`, but the peer still reads. */
    bool input_ended;
    bool awaits_reset; /* See env_reset_when_idle. */
    uint32_t slot;
    const struct env_conn_events *events;
    void *ctx;
    struct framer framer;
    struct list out; /* Send queue of struct sim_chunk. */
    size_t queued;
    struct list wire; /* In-flight struct sim_packet, in arrival order. */
    size_t on_wire;
    int64_t blocked_since_us; /* Since when packets have been undeliverable, or -1. */
    struct bytes in;
    size_t in_used;
    struct sim_event send;    /* Turns queued output into an in-flight packet. */
    struct sim_event arrive;  /* Hands the first in-flight packet to the peer. */
    struct sim_event deliver; /* Passes a frame or end of stream to the owner. */
    struct sim_event expire;  /* Times out a silent peer. */
};

struct sim_link {
    struct list all;          /* Entry in the simulator's list of all connections. */
    struct list unused_entry; /* Entry in the list of connections that may be ready to free. */
    struct sim *sim;
    struct sim_end ends[2]; /* ends[0] is the client and ends[1] the server. */
    uint64_t number;
    bool accepted; /* The server accepted the connection, so ends[1] is valid. */
    bool stranded; /* See sim_strand. */
    /* State of the connection attempt. */
    struct sim_event connect;
    int64_t connect_deadline_us;
    struct sim_node *target; /* NULL if the host name did not resolve. */
    char host[64];
    uint16_t port;
    uint16_t from_port;
};

struct sim_listening {
    struct list all; /* Entry in node->listeners. */
    struct env_listener *listener;
    char host[64];
    uint16_t port;
};

static inline struct sim_end *sim_other(struct sim_end *end)
{
    return end == &end->link->ends[0] ? &end->link->ends[1] : &end->link->ends[0];
}

static inline env_conn sim_handle(const struct sim_end *end)
{
    return (env_conn){.index = end->slot, .generation = end->node->slots[end->slot].generation};
}

void sim_end_init(struct sim_end *end, struct sim_link *link, struct sim_node *node,
                  const struct env_conn_events *events, uint32_t max_frame_bytes);
/* Allocates a connection handle for the endpoint. */
void sim_end_own(struct sim_end *end);
/* Invalidates the endpoint's handle and discards unread input. */
void sim_end_disown(struct sim_end *end);
void sim_end_drop_output(struct sim_end *end);
void sim_end_queue(struct sim_end *end, enum sim_packet_kind kind, const void *data, size_t size);
/* sim_end_kick schedules the sending of an endpoint's queued output. sim_end_deliver schedules the
 * delivery of its received data to the application. */
void sim_end_kick(struct sim_end *end);
void sim_end_deliver(struct sim_end *end);
/* Closes the endpoint and calls its owner's `closed` callback. */
void sim_end_close(struct sim_end *end, enum err reason, const char *why);
/* Frees the connection after the current event if it has no owners and no data in flight. */
void sim_link_free_if_unused(struct sim_link *link);
void sim_link_free(struct sim_link *link);
/* Closes a crashed process's end of a connection without running callbacks. If `with_wire` is true,
 * the packets that it has in flight are lost too. */
void sim_end_abandon(struct sim_end *end, bool with_wire);
/* Discards the endpoint's pending input and output and reports a connection reset to its owner. */
void sim_end_reset(struct sim_end *end);
struct sim_path *sim_path_at(const struct sim_node *from, const struct sim_node *to);
/* Returns true if a packet sent now would arrive. */
bool sim_reachable(const struct sim_node *from, const struct sim_node *to);
/* Returns true if the connection is stranded or its port is blocked. */
bool sim_link_is_filtered(const struct sim_link *link);
