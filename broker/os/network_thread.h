/* The protocol between the event loop (offload.c) and the network threads (network_thread.c).
 *
 * The event loop sends commands and a thread sends events. Each side collects its messages and
 * passes them on once per loop iteration. A request normally takes one event, and one command for
 * each piece of its response. A pointer to a message is valid only until the next one is added.
 *
 * A thread that may not read further pauses the connection and sets `awaits_resume` in its last
 * event. The event loop sends COMMAND_RESUME once the connection's owner has accepted that event.
 *
 * The thread answers COMMAND_RECALL at once with EVENT_RECALLED. It gives the connection up only if
 * no input or output is in progress, so no frame and no memory charge changes sides. Meanwhile the
 * event loop holds the connection's further commands, and then passes them to the side that has it.
 *
 * A connection leaves its thread by such a recall, or with COMMAND_CLOSE and then EVENT_RELEASED,
 * so neither side can receive a message about a connection that has been freed. */
#pragma once

#include "broker/os/loop_load.h"
#include "broker/os/os_internal.h"

/* The state that all network threads have in common. */
struct network_threads {
    struct os *os;
    struct mailbox *events;

    /* Only the event loop uses these fields. */
    struct network_thread **items;
    size_t count;
    size_t capacity;
    size_t drained_count;
    size_t delivered_bytes;    /* Leaves read_ahead_bytes at the end of the iteration. */
    int64_t retry_start_at_ms; /* After a failure, no thread is started before this time. */
    struct loop_load load;
    clockid_t main_thread_clock;
    struct env_timer check_timer;
    struct list conns; /* The open connections on threads, in the order for the next recall. */
    size_t conn_count;
    size_t recall_count; /* The recalls that have not been answered. */

    /* The threads write here for each frame, so this is far from the fields that the loop reads. */
    _Atomic int64_t read_ahead_bytes;
    _Atomic int64_t read_ahead_limit_bytes;
};

struct network_thread {
    struct network_threads *all;
    pthread_t id;
    struct mailbox *commands;

    /* Only the event loop uses these fields. */
    struct bytes unsent_commands;
    size_t conn_count;
    size_t recall_count;
    size_t index;
    clockid_t cpu_clock;

    /* Only the thread uses these fields. */
    uv_loop_t loop;
    uv_prepare_t prepare;
    uv_timer_t progress_timer;
    struct net *net;
    struct bytes unsent_events;
    size_t unsent_frame_bytes;
    struct list progressing; /* Connections with progress that has not been reported. */
    bool draining;
};

struct offloaded_conn {
    struct network_thread *thread;
    _Atomic size_t queued_bytes;
    _Atomic size_t window_used_bytes; /* The sum of `window_bytes` of the undelivered events. */
    _Atomic bool paused;              /* The owner has paused the connection. */

    struct {
        struct os_conn *conn; /* NULL once the connection has been closed. */
        struct list inbox;    /* Input events that the owner has not accepted yet. */
        struct env_post deliver;
        struct list node; /* Entry in network_threads.conns. */
        bool is_being_recalled;
        struct bytes pending_commands;
    } on_loop;

    struct {
        struct net_conn *net; /* NULL once the connection has failed. */
        struct frame_inspector inspector;
        bool queue_was_high;
        /* The remaining fields describe the frame that is being received. */
        enum { FRAME_NOT_ADMITTED, FRAME_GROWS, FRAME_ALLOCATED } admission;
        size_t read_ahead_bytes;
        struct env_partial_frame progress;
        struct list progress_node;
    } on_thread;
};

enum network_command_kind {
    COMMAND_ATTACH,
    COMMAND_SEND,
    COMMAND_RESUME,
    COMMAND_SET_INSPECTOR,
    COMMAND_RECALL,
    COMMAND_CALL,
    COMMAND_CLOSE,
    /* The remaining commands have no connection. */
    COMMAND_PREFETCH_DONE,
    COMMAND_DRAIN,
    COMMAND_EXIT
};

struct network_command {
    enum network_command_kind kind;
    struct offloaded_conn *conn;
    union {
        struct net_conn *net;             /* COMMAND_ATTACH */
        struct net_piece piece;           /* COMMAND_SEND */
        bool allocate_frame;              /* COMMAND_RESUME: the result of `partial_frame` */
        struct frame_inspector inspector; /* COMMAND_SET_INSPECTOR */
        void (*function)(struct net_conn *net); /* COMMAND_CALL */
        bool flush_first;                 /* COMMAND_CLOSE */
        struct net_wait *wait;            /* COMMAND_PREFETCH_DONE */
    };
};

enum network_event_kind {
    /* These three input events wait while the connection is paused. */
    EVENT_PARTIAL_FRAME,
    EVENT_FRAME,
    EVENT_ENDED,
    EVENT_QUEUE_DRAINED,
    EVENT_RECALLED,
    EVENT_RELEASED,
    /* The remaining events have no connection. */
    EVENT_PREFETCH,
    EVENT_THREAD_DRAINED
};

struct network_event {
    enum network_event_kind kind;
    bool awaits_resume;
    struct offloaded_conn *conn;
    union {
        struct {
            struct env_partial_frame progress;
            struct buf *frame;      /* NULL in EVENT_PARTIAL_FRAME */
            const void *annotation; /* The frame's, only to load it into the CPU cache early. */
            size_t read_ahead_bytes;
            size_t window_bytes;
        } input;
        struct {
            enum err reason;
            char *why;
        } ended;
        struct net_conn *net;        /* EVENT_RECALLED: NULL if the thread keeps the connection */
        struct os_file_range *range; /* EVENT_PREFETCH */
    };
};

/* Starts the thread "net-INDEX". Returns 0 or a libuv error code. */
int network_thread_start(struct network_threads *all, size_t index, struct network_thread **out);
/* Waits for a thread that has been sent COMMAND_EXIT, and frees it. */
void network_thread_join(struct network_thread *thread);
