#include "console/core/engine/marked.h"
#include "console/features/groups/commands.h"

#include "console/base/json_strings.h"
#include "console/core/app/interactive/screen_tasks.h"
#include "console/core/app/output/poll_once.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/poller/local_mutes.h"
#include "console/features/groups/screens.h"

enum { SAVED = 0, NOT_SAVED = 1, NOT_FOUND = 3 };

static enum err save(const struct model *m, const char *group, bool muted, bool *changed,
                     struct err_text *why)
{
    struct unplanned_change change = {
        .kind = muted ? "group-mute" : "group-unmute",
        .title = TEXT_FORMAT("%s group %s", muted ? "Mute" : "Unmute", group),
        .irreversible = muted ? "use `group unmute` instead" : "use `group mute` instead",
        .cluster_id = m->cluster_id};
    struct change_journal *journal = change_journal_begin_direct(&change, why);
    enum err e =
        journal == NULL ? ERR_IO : local_mutes_set(m->cluster_id, ACL_GROUP, group, muted, changed, why);
    change_journal_end_direct(journal,
                              !*changed       ? ACTION_NOT_SENT
                              : e == ERR_NONE ? ACTION_DONE
                                              : ACTION_UNKNOWN,
                              change.title);
    return e;
}

/* Returns an exit status, and describes the outcome in `message`. A group that has been deleted can
 * still be unmuted. */
static int set_muted(const struct model *m, const char *group, bool muted, char message[TEXT_MAX])
{
    struct err_text why;
    bool exists = model_find_group(m, group) != NULL;
    bool changed = false;
    if ((exists || !muted) && save(m, group, muted, &changed, &why) != ERR_NONE) {
        text_add(message, "%s", why.text);
        return NOT_SAVED;
    }
    if (!exists && !changed) {
        text_add(message, "group %s: %s", group,
                 m->parts[MODEL_GROUPS].state == MODEL_READ ? "not found"
                                                            : "not all groups could be listed");
        return NOT_FOUND;
    }
    text_add(message, "group %s %s", group,
             muted     ? "is muted: it stays listed, but its problems are not reported"
             : changed ? "is no longer muted"
                       : "is not muted");
    return SAVED;
}

static int run(const struct options *o, bool muted)
{
    const struct model *m = NULL;
    struct poll_scope scope = {.parts = 1u << MODEL_CLUSTER | 1u << MODEL_GROUPS};
    char message[TEXT_MAX] = "";
    int status = poll_once_or_report(o, &scope, NULL, &m);
    if (status != 0) {
        return status;
    }
    status = set_muted(m, o->words[0], muted, message);
    model_unref(m);
    if (status != SAVED) {
        PRINT_ERROR("%s", TEXT_SAFE(message));
    } else if (o->format == FORMAT_JSON) {
        json_text_print_new(
            json_pack("{s:o,s:b}", "group", json_text_encode(o->words[0]), "muted", muted), stdout);
    } else {
        printf("%s\n", TEXT_SAFE(message));
    }
    return status;
}

int mute_group_run(const struct options *o)
{
    return run(o, true);
}

int mute_group_run_unmute(const struct options *o)
{
    return run(o, false);
}

/* What the prompt has asked for. */
struct request {
    char group[PROMPT_MAX_BYTES + 1]; /* "" if there is no request. */
    bool mutes;
};
static const struct ui_state_type request_type = {.size = sizeof(struct request)};

static void request_mute(struct ui *ui, const struct command_call *call, bool mutes)
{
    const char *group = call->count == 1 ? call->words[0] : call->text;
    struct request *r = ui_state(ui, &request_type);
    if (group[0] == '\0') {
        UI_WARN(ui, "usage: %s GROUP", mutes ? "group mute" : "group unmute");
    } else if (ui->model == NULL || ui->recorded != NULL) {
        UI_WARN(ui, "groups can be muted only while live data is shown");
    } else {
        snprintf(r->group, sizeof r->group, "%s", group);
        r->mutes = mutes;
    }
}

void mute_group_prompt(struct ui *ui, const struct command_call *call)
{
    request_mute(ui, call, true);
}

void mute_group_prompt_unmute(struct ui *ui, const struct command_call *call)
{
    request_mute(ui, call, false);
}

/* Stops at the first group that fails. Returns true if there is none. */
static bool save_marked(struct ui *ui, bool mutes, char message[TEXT_MAX])
{
    const struct view *v = ui_view(ui);
    struct object marked = object_selected(v, OBJECT_OF_ROW);
    int count = 0;
    FOR_EACH(row, v->table.rows, v->table.row_count) {
        message[0] = '\0';
        if (object_includes_row(&marked, row)) {
            if (set_muted(ui->model, row->id.name, mutes, message) != SAVED) {
                return false;
            }
            count++;
        }
    }
    text_format(message, "%d groups are %s", count,
                mutes ? "muted: they stay listed, but their problems are not reported"
                      : "not muted");
    return true;
}

static void save_request(UNUSED void *state, struct task_host *host)
{
    struct ui *ui = host->ui;
    struct request *r = ui_state(ui, &request_type);
    char message[TEXT_MAX] = "";
    if (r->group[0] == '\0') {
        return;
    }
    struct object selected = object_selected(ui_view(ui), OBJECT_OF_ROW);
    bool names_marks = str_equal(r->group, MARKED_ARGUMENT) && selected.kind == &object_group &&
                       selected.mark_count > 1;
    bool saved = names_marks ? save_marked(ui, r->mutes, message)
                             : set_muted(ui->model, r->group, r->mutes, message) == SAVED;
    ui_set_message(ui, saved ? STYLE_NORMAL : STYLE_WARNING, "%s", TEXT_SAFE(message));
    ui->refresh = ui->refresh || saved;
    r->group[0] = '\0';
}

const struct screen_task mute_group_task = {.update = save_request};
