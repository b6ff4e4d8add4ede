/* Polls the cluster, and watches the process of one node through a connection of its own.
 *
 * A watch has its own event loop, which runs only inside node_watch_next(). Requests time out while
 * it does not run, so free the watch before other long work.
 *
 * Barnabas brokers identify their process in DescribeStatistics. Apache Kafka and dedicated
 * controllers do not, so there the end of a process shows only as a closed connection. */
#pragma once

#include "console/client/config/cluster_context.h"
#include "console/features/restart/restart_plan.h"

struct node_watch;

/* Valid until the next call of node_watch_next(). Texts are unsanitized. */
struct node_observation {
    /* The result of a poll that began after the previous observation, or NULL if it failed. */
    const struct model *model;
    const char *poll_error; /* Empty if the poll succeeded. */
    bool is_denied;         /* Authentication failed at every broker. */
    bool is_probed;         /* The node has responded or failed at least once. */
    bool responds;
    const char *node_error; /* Why the node does not respond, or empty. */
    bool has_incarnation;
    int64_t incarnation;
    const char *version; /* Empty if unknown. */
    bool was_closed;     /* The node has closed or refused a connection. */
    bool was_refused;    /* Nothing was listening at its address. */
};

/* `node` may be NULL. It and `target` must outlive the watch. Returns ERR_INVALID, and sets `text`,
 * if the bootstrap addresses are malformed. */
enum err node_watch_new(const struct target *target, const struct restart_node *node,
                        int64_t request_ms, struct node_watch **out, struct err_text *text);
void node_watch_free(struct node_watch *w);
/* Blocks until the next poll has ended, which takes at least POLL_MIN_GAP_MS after the first. */
const struct node_observation *node_watch_next(struct node_watch *w);
/* Clears was_closed and was_refused. */
void node_watch_forget_closes(struct node_watch *w);
/* Returns the monotonic time, by which callers limit their waits. */
int64_t node_watch_now_ms(void);
