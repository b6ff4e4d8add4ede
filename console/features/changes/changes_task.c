/* Keeps the open view of changes current, and reads the plan of a remote change when that view or a
 * command needs it. */
#include "console/client/admin/shared_entries.h"
#include "console/client/admin_client.h"
#include "console/core/app/interactive/screen_tasks.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/change_journal/change_list.h"
#include "console/features/changes/screens.h"

struct plan_reader {
    struct task_host *host;
    struct admin_client *client; /* NULL until the first plan is needed. */
    struct arena arena;
    char id[ACTION_ENTRY_ID_BYTES]; /* The change that is being read, or was read last. */
    bool is_busy;
    bool has_failed; /* A view does not ask for that change again, but a command does. */
};

static void on_plan(void *ctx, const struct admin_result *result)
{
    struct plan_reader *reader = ctx;
    struct ui *ui = reader->host->ui;
    struct cluster_changes *cluster = change_journal_cluster(ui->journal);
    cluster_changes_accept_plan(cluster, reader->id, result);
    reader->is_busy = false;
    reader->has_failed = admin_failed(result);
    cluster->error.text[0] = '\0';
    if (str_equal(change_dialogs_awaited(ui), reader->id)) {
        change_dialogs_end_wait(ui, reader->has_failed ? admin_why(result) : "");
    } else if (reader->has_failed) {
        UI_WARN(ui, "cannot read change %s: %s", reader->id, TEXT_SAFE(admin_why(result)));
    }
    reader->host->changed(reader->host->ctx);
}

static void read_plan(struct plan_reader *reader, struct task_host *host, const char *id)
{
    struct err_text text;
    if (reader->client == nullptr) {
        /* The poller has accepted the same addresses. */
        enum err e = admin_client_new(host->loop, host->target->bootstrap, host->target->connection,
                                      &reader->client, &text);
        ASSERT(e == ERR_NONE);
    }
    reader->host = host;
    reader->is_busy = true;
    snprintf(reader->id, sizeof reader->id, "%s", id);
    arena_free(&reader->arena);
    admin_read_shared_entry((struct admin){reader->client, &reader->arena, host->timeout_ms,
                                           .done = on_plan, .ctx = reader},
                            id);
}

static void update(void *state, struct task_host *host)
{
    struct plan_reader *reader = state;
    struct view *v = ui_view(host->ui);
    struct cluster_changes *cluster = change_journal_cluster(host->ui->journal);
    const char *wanted = change_dialogs_awaited(host->ui);
    if (v->ops->rows == &object_change || v->ops->object == &object_change) {
        const struct change_list *list = changes_read(v, cluster);
        const char *shown = v->scope.name;
        bool is_remote = shown != nullptr && (list->count == 0 || list->changes->entry->is_remote);
        if (wanted == nullptr && is_remote && cluster_changes_lack_plan(cluster, shown) &&
            !(reader->has_failed && str_equal(reader->id, shown))) {
            wanted = shown;
        }
    }
    if (wanted != nullptr && !reader->is_busy) {
        read_plan(reader, host, wanted);
    }
}

static bool is_idle(const void *state)
{
    return !((const struct plan_reader *)state)->is_busy;
}

static void stop(void *state)
{
    struct plan_reader *reader = state;
    admin_client_free(reader->client);
    arena_free(&reader->arena);
}

const struct screen_task changes_task = {sizeof(struct plan_reader), .update = update,
                                         .is_idle = is_idle, .stop = stop};
