#include "console/cluster/admin_client.h"

#include <stdio.h>
#include <uv.h>

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/net/net.h"
#include "common/wire/messages.h"
#include "console/cluster/config/connection_options.h"

/* Metadata of 100,000 partitions is below 20 MB. */
enum { MAX_FRAME_BYTES = 64 << 20 };

struct asker {
    uv_loop_t *loop;
    uv_timer_t timer;
    struct net *net;
    struct cluster *cluster;
    struct cluster *apart; /* the same by connections of its own, for what is passed on; or NULL */
    bool was_mute;         /* a connection was, and may have been for that */
    char *bootstrap;
    struct way *way;
    bool read_only;
    uv_timer_t refusal;
    struct list refused; /* whose `done` is still to come */
    int open_handles;
};

struct refused {
    struct list link;
    char why[120];
    void (*done)(void *ctx, const struct client_answer *answer);
    void *ctx;
};

static int64_t now_ms(const struct asker *a)
{
    return (int64_t)uv_now(a->loop);
}

static void on_timer(uv_timer_t *timer);

static void arm(struct asker *a)
{
    int64_t due = cluster_next_deadline(a->cluster);
    int64_t apart = a->apart == NULL ? INT64_MAX : cluster_next_deadline(a->apart);
    int64_t now = now_ms(a);
    due = apart < due ? apart : due;
    if (due == INT64_MAX) {
        uv_timer_stop(&a->timer);
    } else {
        uv_timer_start(&a->timer, on_timer, due > now ? (uint64_t)(due - now) : 0, 0);
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct asker *a = timer->data;
    cluster_tick(a->cluster, now_ms(a));
    if (a->apart != NULL) {
        cluster_tick(a->apart, now_ms(a));
    }
    arm(a);
}

/* ---- what net tells, handed on ------------------------------------------------------------------
 */

static void on_connected(void *ctx, struct net_conn *conn)
{
    struct cluster_link *link = ctx;
    struct asker *a = cluster_link_ctx(link);
    (void)conn;
    cluster_link_connected(link, now_ms(a));
    arm(a);
}

static void on_frame(void *ctx, struct net_conn *conn, struct buf *frame)
{
    struct cluster_link *link = ctx;
    struct asker *a = cluster_link_ctx(link);
    (void)conn;
    cluster_link_frame(link, frame, now_ms(a));
    arm(a);
}

static void on_closed(void *ctx, struct net_conn *conn, enum err reason, const char *why)
{
    struct cluster_link *link = ctx;
    struct asker *a = cluster_link_ctx(link);
    (void)conn;
    cluster_link_closed(link, reason, why, now_ms(a));
    arm(a);
}

static const struct net_conn_events net_events = {
    .connected = on_connected,
    .frame = on_frame,
    .closed = on_closed,
};

/* ---- what cluster wants of a transport
 * ----------------------------------------------------------- */

static void *dial(void *ctx, const char *host, uint16_t port, struct cluster_link *link)
{
    struct asker *a = ctx;
    return way_dial(a->way, a->net, host, port, MAX_FRAME_BYTES, &net_events, link);
}

static void send_frame(void *ctx, void *handle, struct buf *frame)
{
    struct net_piece piece = {.bytes = {frame, frame->data, frame->size}};
    (void)ctx;
    net_send(handle, &piece, 1);
}

/* From our side, which is mostly because nothing was heard on it. */
static void close_link(void *ctx, void *handle)
{
    struct asker *a = ctx;
    a->was_mute = true;
    net_close(handle, false);
}

static const struct cluster_transport transport = {dial, send_frame, close_link};

/* ---- life
 * ---------------------------------------------------------------------------------------- */

static enum err new_cluster(struct asker *a, const char *bootstrap, struct cluster **out,
                            struct err_text *text)
{
    struct cluster_options options = cluster_options_default();
    options.client_id = "barnabas";
    options.detour = "is its advertised.listeners right? --map or --socks5 may lead there";
    way_apply(a->way, &options);
    return cluster_new(bootstrap, &options, &transport, a, out, text);
}

enum err asker_new(struct uv_loop_s *loop, const char *bootstrap, struct way *way,
                   struct asker **out, struct err_text *text)
{
    struct asker *a = mem_zalloc(sizeof *a);
    a->way = way;
    enum err e = new_cluster(a, bootstrap, &a->cluster, text);
    if (e != ERR_NONE) {
        mem_free(a);
        return e;
    }
    a->bootstrap = mem_strdup(bootstrap);
    a->loop = loop;
    a->net = net_new(loop, NULL);
    uv_timer_init(loop, &a->timer);
    uv_timer_init(loop, &a->refusal);
    a->timer.data = a;
    a->refusal.data = a;
    a->open_handles = 2;
    list_init(&a->refused);
    *out = a;
    return ERR_NONE;
}

static void on_closed_handle(uv_handle_t *handle)
{
    struct asker *a = handle->data;
    if (--a->open_handles == 0) {
        mem_free(a);
    }
}

void asker_free(struct asker *a)
{
    cluster_free(a->cluster);
    if (a->apart != NULL) {
        cluster_free(a->apart);
    }
    mem_free(a->bootstrap);
    net_free(a->net);
    LIST_FOREACH(node, &a->refused) {
        mem_free(CONTAINER_OF(node, struct refused, link));
    }
    uv_close((uv_handle_t *)&a->timer, on_closed_handle);
    uv_close((uv_handle_t *)&a->refusal, on_closed_handle);
}

/* ---- read-only
 * -----------------------------------------------------------------------------------
 */

void asker_set_read_only(struct asker *a)
{
    a->read_only = true;
}

static bool only_reads(int16_t api_key)
{
    static const int16_t keys[] = {
        WIRE_API_VERSIONS,
        WIRE_METADATA,
        WIRE_FETCH,
        WIRE_LIST_OFFSETS,
        WIRE_FIND_COORDINATOR,
        WIRE_LIST_GROUPS,
        WIRE_DESCRIBE_GROUPS,
        WIRE_CONSUMER_GROUP_DESCRIBE,
        WIRE_OFFSET_FETCH,
        WIRE_DESCRIBE_CONFIGS,
        WIRE_DESCRIBE_LOG_DIRS,
        WIRE_DESCRIBE_CLUSTER,
        WIRE_DESCRIBE_QUORUM,
        WIRE_DESCRIBE_TOPIC_PARTITIONS,
        WIRE_LIST_PARTITION_REASSIGNMENTS,
    };
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        if (keys[i] == api_key) {
            return true;
        }
    }
    return false;
}

static void on_refusal(uv_timer_t *timer)
{
    struct asker *a = timer->data;
    LIST_FOREACH(node, &a->refused) {
        struct refused *r = CONTAINER_OF(node, struct refused, link);
        list_remove(&r->link);
        r->done(r->ctx,
                &(struct client_answer){.error = ERR_ACCESS, .why = r->why, .not_sent = true});
        mem_free(r);
    }
}

/* As for any other request `done` comes later. */
static void refuse(struct asker *a, const struct client_request *request)
{
    struct refused *r = mem_zalloc(sizeof *r);
    snprintf(r->why, sizeof r->why, "this console is read-only: it does not send API %d",
             (int)request->api_key);
    r->done = request->done;
    r->ctx = request->ctx;
    list_push(&a->refused, &r->link);
    uv_timer_start(&a->refusal, on_refusal, 0, 0);
}

/* ---- who waits for the controller ---------------------------------------------------------------
 */

/* A broker asks the active controller of it. Without one it answers late, and only then whatever
 * came behind it on the same connection: a broker that is well would pass for silent. */
static bool is_passed_on(struct cluster_target target, int16_t api_key)
{
    return target.kind == CLUSTER_ANY &&
           (api_key == WIRE_LIST_PARTITION_REASSIGNMENTS || api_key == WIRE_DESCRIBE_QUORUM);
}

static struct cluster *cluster_for(struct asker *a, struct cluster_target target, int16_t api_key)
{
    struct err_text text;
    if (!a->was_mute || !is_passed_on(target, api_key)) {
        return a->cluster;
    }
    if (a->apart == NULL) {
        enum err e = new_cluster(a, a->bootstrap, &a->apart, &text);
        ASSERT(e == ERR_NONE); /* the addresses were read before */
    }
    return a->apart;
}

void asker_send(struct asker *a, struct cluster_target target, const struct client_request *request)
{
    ASSERT(request->timeout_ms > 0);
    if (a->read_only && !only_reads(request->api_key)) {
        refuse(a, request);
        return;
    }
    if (target.kind == CLUSTER_COORDINATOR) {
        cluster_forget_coordinator(a->cluster, target.group);
    }
    cluster_send(cluster_for(a, target, request->api_key), target, request, now_ms(a));
    arm(a);
}

bool asker_at_controllers(const struct asker *a, int32_t *active)
{
    *active = cluster_controller_id(a->cluster);
    return cluster_at_controllers(a->cluster);
}

bool asker_connected(const struct asker *a, int32_t broker)
{
    return cluster_conn(a->cluster, broker) != NULL;
}

bool asker_unreachable(const struct asker *a, struct err_text *text)
{
    return cluster_unreachable(a->cluster, text);
}

bool asker_refused(const struct asker *a)
{
    return cluster_refused(a->cluster);
}
