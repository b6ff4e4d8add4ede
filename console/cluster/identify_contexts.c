#include "console/cluster/identify_contexts.h"

#include <uv.h>

#include "common/base/mem.h"
#include "common/wire/messages.h"
#include "console/cluster/admin_client.h"
#include "console/cluster/config/connection_options.h"

struct lookup {
    struct target target;
    struct context context;
    struct admin_client *client;
    struct metadata_request request; /* It names no topics. */
    struct err_text error;
    uv_loop_t *loop;
    int *pending;
};

static void on_metadata(void *ctx, const struct client_result *result)
{
    struct lookup *l = ctx;
    err_set(&l->error, "%s",
            result->error == ERR_NONE ? "it reports no id" : result->error_message);
    if (--*l->pending == 0) {
        uv_stop(l->loop);
    }
}

static void start_lookup(struct lookup *l)
{
    enum err e = context_apply(&l->target, &l->context, &l->error);
    if (e == ERR_NONE && connection_options_need_prompt(l->context.settings)) {
        err_set(&l->error, "it needs a password");
        return;
    }
    if (e == ERR_NONE) {
        e = connection_options_new(l->context.settings, &l->target.connection, &l->error);
    }
    if (e == ERR_NONE) {
        e = admin_client_new(l->loop, l->target.bootstrap, l->target.connection, &l->client,
                             &l->error);
    }
    if (e == ERR_NONE) {
        struct client_request request =
            client_request_of(WIRE_METADATA, &l->request, IDENTIFY_CONTEXTS_MS, on_metadata, l);
        ++*l->pending;
        admin_client_send(l->client, cluster_any(), &request);
    }
}

/* Returns a copy of the cluster id, or NULL. A controller rejects Metadata, but the client has
 * learned the id by then. */
static char *finish_lookup(struct lookup *l)
{
    const char *id = l->client == NULL ? NULL : admin_client_cluster_id(l->client);
    char *copy = id == NULL ? NULL : mem_strdup(id);
    if (l->client != NULL) {
        admin_client_free(l->client);
    }
    return copy;
}

void identify_contexts(struct target *t, struct context *c)
{
    uv_loop_t loop;
    int pending = 0;
    if (c->restriction_count == 0) {
        return;
    }
    struct lookup *lookups = mem_array((size_t)c->restriction_count, sizeof *lookups);
    uv_loop_init(&loop);
    for (int i = 0; i < c->restriction_count; i++) {
        lookups[i] = (struct lookup){
            .target.context = c->restrictions[i].context, .loop = &loop, .pending = &pending};
        if (c->restrictions[i].cluster_id == NULL) {
            start_lookup(&lookups[i]);
        }
    }
    if (pending > 0) {
        uv_run(&loop, UV_RUN_DEFAULT);
    }
    for (int i = 0; i < c->restriction_count; i++) {
        struct context_restriction *r = &c->restrictions[i];
        r->cluster_id = r->cluster_id != NULL ? r->cluster_id : finish_lookup(&lookups[i]);
        if (r->cluster_id == NULL) {
            struct err_text notice;
            err_set(&notice,
                    "cannot check whether this is the cluster of context %s (%.200s); set "
                    "cluster.id in that context",
                    r->context, lookups[i].error.text);
            context_add_notice(t, c, notice.text);
        }
    }
    uv_run(&loop, UV_RUN_DEFAULT);
    uv_loop_close(&loop);
    for (int i = 0; i < c->restriction_count; i++) {
        connection_options_free(lookups[i].target.connection);
        context_free(&lookups[i].context);
    }
    mem_free(lookups);
}
