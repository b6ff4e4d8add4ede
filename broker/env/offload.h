/* Moves the socket I/O and TLS of established connections to network threads while the event loop
 * is busy (broker/os/loop_load.h), and back afterwards.
 *
 * A connection starts on the event loop, and behaves as env.h describes wherever it runs: its
 * callbacks stay on the event loop. A network thread reads a limited amount ahead of them.
 *
 * The hand-offs cost CPU time, which is why an idle or lightly loaded node does not use the
 * threads. While the loop is busy, an authenticated client's connection or a follower's fetcher
 * moves at its next frame, to the thread with the fewest connections. By default, quorum and
 * controller traffic stays on the loop, where it does not wait behind records
 * (broker/connections/network_offload.c).
 *
 * When the load has ended, the loop recalls the connections. A thread gives one up only between
 * two frames, with nothing read ahead or unsent. A connection whose input is always backed up,
 * such as a throttled producer's, therefore stays on its thread.
 *
 * A thread may also decode a frame and verify its batches (broker/api/frame_inspectors.h). That
 * only saves work: the loop applies the limits and memory charges, and reports every error. The
 * loop also encodes the responses, because they point into its state. */
#pragma once

#include "broker/env/env.h"

struct env_offload {
    /* The connection goes to the least used of this many threads, which start on demand. */
    int thread_count;
    /* If this is higher, the number of threads follows their load up to this limit, and the
     * connection may move to another thread to keep their numbers of connections even. */
    int max_thread_count;
    /* The limit on the frames, of all connections together, that the threads read before the event
     * loop has accepted them. Beyond it, each connection reads at most 64 KiB ahead. */
    int64_t read_ahead_bytes;
};

/* Examines a frame on a network thread, and may set frame->annotation to a struct arena that is
 * allocated from itself. Like a job, it must not access event-loop state. The annotation counts
 * towards read_ahead_bytes, and no frame is examined while that limit is reached. */
typedef void (*env_frame_inspector)(const struct env *env, struct buf *frame, int argument);

/* Returns the number of cores that the CPU affinity and the cgroup's quota allow at startup. The
 * simulator returns 0. */
int env_usable_cores(const struct env *env);
/* Sets the share of a core, from 0 to 100 percent, above which the event loop is busy. With 0, the
 * initial value, it always is, and with 100 it never is. A change discards the measured load. */
void env_set_offload_threshold(struct env *env, int percent);
/* Allows the connection to move. It does so if the event loop is busy during this call or when a
 * later frame arrives, as soon as its output queue is empty. It returns between two frames. The
 * connection stays on the event loop in the simulator, or if no thread can be started. */
void env_conn_offload(struct env *env, env_conn conn, const struct env_offload *offload);
/* Returns true if the event loop is busy, and has connections on threads. */
bool env_is_offloading(const struct env *env);
/* Sets the inspector that runs while the connection is on a thread, or removes it if `inspect` is
 * NULL. Frames that have been read ahead are not affected, so no frame is certain to be inspected.
 */
void env_conn_set_inspector(struct env *env, env_conn conn, env_frame_inspector inspect,
                            int argument);

struct env_offload_ops {
    int (*usable_cores)(const struct env *env);
    bool (*is_offloading)(const struct env *env);
    void (*set_threshold)(struct env *env, int percent);
    void (*offload)(struct env *env, env_conn conn, const struct env_offload *offload);
    void (*set_inspector)(struct env *env, env_conn conn, env_frame_inspector inspect,
                          int argument);
};
