#include "console/app/journal_lookup.h"

static const char *cluster_id_of(const struct ui *ui)
{
    return ui->model == NULL || ui->model->cluster_id == NULL ? "" : ui->model->cluster_id;
}

/* Returns true if `a` is an undo that can no longer be applied, because its partitions have since
 * been deleted or reassigned. */
static bool is_obsolete(const struct action *a)
{
    return a->state == ACTION_PREVIEW && a->spec.id == ACTION_REPLAY && a->plan.obsolete;
}

/* Returns true if the broker has replicas but is neither leader nor preferred leader of any. */
static bool looks_evacuated(const struct ui *ui)
{
    const struct model *m = ui->model;
    const struct model_broker *b = m == NULL ? NULL : model_find_broker(m, ui->lookup_broker);
    bool evacuated = b != NULL && b->alive && b->replicas > 0 && b->leaders == 0;
    for (int i = 0; evacuated && i < m->topic_count; i++) {
        for (int j = 0; evacuated && j < m->topics[i].partition_count; j++) {
            const struct model_partition *p = &m->topics[i].partitions[j];
            evacuated = p->replica_count == 0 || p->replicas[0].broker != b->id;
        }
    }
    return evacuated;
}

static void look_up_evacuation(struct ui *ui, struct journal *journal, bool restores)
{
    struct journal_entry *entry =
        journal_find_evacuation(journal, cluster_id_of(ui), ui->lookup_broker);
    if (entry != NULL) {
        ui_resume_or_undo(ui, entry, true);
        if (!restores && is_obsolete(&ui->action)) {
            action_free(&ui->action);
            ui_evacuate(ui, ui->lookup_broker);
        }
    } else if (restores || looks_evacuated(ui)) {
        ui_restore(ui, ui->lookup_broker);
    } else {
        ui_evacuate(ui, ui->lookup_broker);
    }
}

void journal_lookup_run(struct ui *ui, struct journal *journal)
{
    struct journal_entry *entry = NULL;
    struct err_text why;
    enum ui_lookup lookup = ui->lookup;
    enum err e = ERR_NONE;
    ui->lookup = UI_LOOKUP_NOTHING;
    switch (lookup) {
    case UI_LOOKUP_NOTHING:
        return;
    case UI_LOOKUP_EVACUATE:
    case UI_LOOKUP_RESTORE:
        look_up_evacuation(ui, journal, lookup == UI_LOOKUP_RESTORE);
        return;
    case UI_LOOKUP_UNDO:
    case UI_LOOKUP_RESUME:
        e = journal_load(journal, ui->lookup_id, &entry, &why);
        if (e == ERR_NONE) {
            ui_resume_or_undo(ui, entry, lookup == UI_LOOKUP_UNDO);
        }
        break;
    case UI_LOOKUP_FORGET:
        e = journal_forget(journal, ui->lookup_id, &why);
        if (e == ERR_NONE) {
            ui_set_message(
                ui, STYLE_NORMAL,
                "interrupted action abandoned; the changes it already made remain in effect");
        }
        break;
    }
    if (e != ERR_NONE) {
        ui_set_message(ui, STYLE_WARNING, "%s", why.text);
    }
}

bool journal_lookup_offer_resume(struct ui *ui, struct journal *journal)
{
    /* Postpone the "resume interrupted action?" prompt while the user is typing. Otherwise their
     * next keystroke could answer it by accident. */
    bool typing = ui->prompt.open || ui->interval_menu_open || ui->action.state != ACTION_CLOSED;
    if (ui->read_only || typing || cluster_id_of(ui)[0] == '\0') {
        return false;
    }
    struct journal_entry *entry = journal_find_unfinished(journal, cluster_id_of(ui));
    if (entry != NULL) {
        action_offer_resume(&ui->action, entry);
    }
    return true;
}
