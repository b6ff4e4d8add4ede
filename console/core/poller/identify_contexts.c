#include "console/core/poller/identify_contexts.h"

#include <sys/stat.h>
#include <unistd.h>

#include "common/base/config.h"
#include "common/secrets/read_file.h"
#include "common/secrets/write_file.h"
#include "console/base/state_directory.h"
#include "console/client/admin/topics.h"
#include "console/client/admin_client.h"
#include "console/client/config/connection_options.h"
#include "console/core/poller/session.h"

struct lookup {
    struct target target;
    struct context context;
    struct admin_client *client;
    struct arena arena;
    struct err_text error;
    struct session *session;
    int *pending;
};

/* Returns the path of the file that holds the context's addresses, a line break and its id. */
static char *id_path(const struct target *t, struct arena *arena)
{
    char folder[STATE_PATH_BYTES];
    char *name = arena_strdup(arena, t->context);
    for (char *c = name; *c != '\0'; c++) {
        *c = isalnum((unsigned char)*c) || *c == '-' ? *c : '_';
    }
    return state_directory(folder) ? arena_printf(arena, "%s/cluster-ids/%s", folder, name) : NULL;
}

/* Returns a copy of the last known id, or NULL if it was not read from the present addresses. */
static char *recall_id(const struct target *t)
{
    LOCAL_ARENA(arena);
    const char *path = t->bootstrap == NULL ? NULL : id_path(t, &arena);
    AUTO_FREE char *data = NULL;
    char *id = NULL;
    if (path != NULL && file_read_text(path, TEXT_FILE_STATE, &data, NULL) == ERR_NONE) {
        const char *addresses = arena_printf(&arena, "%s\n", t->bootstrap);
        size_t skipped = strlen(addresses);
        id = starts_with(data, addresses) && data[skipped] != '\0' ? mem_strdup(data + skipped)
                                                                   : NULL;
    }
    return id;
}

/* A failure needs no report here: without a stored id, identify_contexts() warns and restricts. */
void identify_contexts_remember(const struct target *t, const char *cluster_id)
{
    if (cluster_id == NULL || !t->address_from_context ||
        !(t->is_protected || settings_bool(t->settings, "read.only"))) {
        return;
    }
    LOCAL_ARENA(arena);
    AUTO_FREE char *known = recall_id(t);
    char *path = id_path(t, &arena);
    if (path != NULL && (known == NULL || strcmp(known, cluster_id) != 0)) {
        state_directory_create(
            arena_printf(&arena, "%.*s", (int)(strrchr(path, '/') - path), path));
        const char *contents = arena_printf(&arena, "%s\n%s", t->bootstrap, cluster_id);
        bool is_changed = false;
        if (file_update(path, contents, file_access_own(0600), &is_changed, NULL) != ERR_NONE) {
            unlink(path);
        }
    }
}

static void on_metadata(void *ctx, const struct admin_result *result)
{
    struct lookup *l = ctx;
    err_set(&l->error, "%s", result->error == ERR_NONE ? "it reports no id" : result->message);
    if (--*l->pending == 0) {
        session_stop(l->session);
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
        e = admin_client_new(&l->session->loop, l->target.bootstrap, l->target.connection,
                             &l->client, &l->error);
    }
    if (e == ERR_NONE) {
        ++*l->pending;
        admin_list_brokers((struct admin){l->client, &l->arena, IDENTIFY_CONTEXTS_MS,
                                          .done = on_metadata, .ctx = l});
    }
}

/* Returns a copy of the cluster id, or NULL. A controller rejects Metadata, but the client has
 * learned the id by then. */
static char *finish_lookup(struct lookup *l)
{
    const char *id = l->client == NULL ? NULL : admin_client_cluster_id(l->client);
    char *copy = id == NULL ? NULL : mem_strdup(id);
    identify_contexts_remember(&l->target, id);
    admin_client_free(l->client);
    arena_free(&l->arena);
    return copy;
}

/* `is_recognized` is true if the target has an address of another restricted context. */
static void assume_identity(struct target *t, struct context *c, bool is_recognized,
                            struct context_restriction *r, const struct lookup *l)
{
    struct err_text notice;
    r->cluster_id = recall_id(&l->target);
    if (r->cluster_id != NULL) {
        err_set(&notice,
                "cannot ask context %s for its cluster id (%.200s), so its last known id is used",
                r->context, l->error.text);
    } else if (is_recognized) {
        return;
    } else {
        target_restrict(t, r);
        err_set(&notice,
                "cannot check whether this is the cluster of context %s (%.200s), so it is %s "
                "too; set cluster.id in that context, or select this cluster with -c",
                r->context, l->error.text, r->read_only ? "read-only" : "protected");
    }
    context_add_notice(t, c, notice.text);
}

void identify_contexts(struct target *t, struct context *c)
{
    struct session session;
    int pending = 0;
    bool is_recognized = t->context_is_inferred && t->context != NULL;
    if (c->restriction_count == 0) {
        return;
    }
    AUTO_FREE struct lookup *lookups = mem_array((size_t)c->restriction_count, sizeof *lookups);
    session_open(&session, NULL, NULL);
    for (int i = 0; i < c->restriction_count; i++) {
        lookups[i] = (struct lookup){
            .target.context = c->restrictions[i].context, .session = &session, .pending = &pending};
        if (c->restrictions[i].cluster_id == NULL) {
            start_lookup(&lookups[i]);
        }
    }
    if (pending > 0) {
        session_run(&session);
    }
    for (int i = 0; i < c->restriction_count; i++) {
        struct context_restriction *r = &c->restrictions[i];
        r->cluster_id = r->cluster_id != NULL ? r->cluster_id : finish_lookup(&lookups[i]);
        if (r->cluster_id == NULL) {
            assume_identity(t, c, is_recognized, r, &lookups[i]);
        }
    }
    session_close(&session);
    for (int i = 0; i < c->restriction_count; i++) {
        connection_options_free(lookups[i].target.connection);
        context_free(&lookups[i].context);
    }
}
