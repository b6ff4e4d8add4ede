/* Moves the socket I/O and TLS of established connections to network threads.
 *
 * A connection starts on the event loop, and behaves as env.h describes wherever it runs: its
 * callbacks stay on the event loop. A network thread reads a limited amount ahead of them. */
#ifndef BROKER_ENV_OFFLOAD_H
#define BROKER_ENV_OFFLOAD_H

#include "broker/env/env.h"

struct env_offload {
    /* The connection goes to the least used of this many threads, which start on demand. */
    int thread_count;
    /* The limit on the frames, of all connections together, that the threads read before the event
     * loop has accepted them. Beyond it, each connection reads at most 64 KiB ahead. */
    int64_t read_ahead_bytes;
};

/* Examines a frame on a network thread, and may set frame->annotation. Like a job, it must not
 * access event-loop state. */
typedef void (*env_frame_inspector)(const struct env *env, struct buf *frame, int argument);

/* Returns the number of cores that the CPU affinity and the cgroup's quota allow at startup. The
 * simulator returns 0. */
int env_usable_cores(const struct env *env);
/* Moves the connection as soon as its output queue is empty. Later calls have no effect. The
 * connection stays on the event loop in the simulator, or if no thread can be started. */
void env_conn_offload(struct env *env, env_conn conn, const struct env_offload *offload);
/* Sets the inspector of an offloaded connection, or removes it if `inspect` is NULL. Frames that
 * have been read ahead are not affected, so no frame is certain to be inspected. */
void env_conn_set_inspector(struct env *env, env_conn conn, env_frame_inspector inspect,
                            int argument);

struct env_offload_ops {
    int (*usable_cores)(const struct env *env);
    void (*offload)(struct env *env, env_conn conn, const struct env_offload *offload);
    void (*set_inspector)(struct env *env, env_conn conn, env_frame_inspector inspect,
                          int argument);
};

#endif
