#include "console/app/journal_lookup.h"

static const char *cluster_id_of(const struct ui *ui)
{
    return ui->model == NULL || ui->model->cluster_id == NULL ? "" : ui->model->cluster_id;
}

/* An evacuation that can no longer be undone must not prevent a new evacuation of the broker. */
static bool is_obsolete(const struct action *a)
{
    return a->state == ACTION_PREVIEW && a->wish.id == ACTION_REPLAY && a->plan.futile;
}

static void look_up_evacuation(struct ui *ui, struct journal *journal, bool restores)
{
    struct action_record *entry =
        journal_find_evacuation(journal, cluster_id_of(ui), ui->ask_broker);
    if (entry != NULL) {
        ui_replay(ui, entry, true);
        if (!restores && is_obsolete(&ui->action)) {
            action_free(&ui->action);
            ui_evacuate(ui, ui->ask_broker);
        }
    } else if (restores) {
        ui_say(ui, STYLE_WARNING, "no active evacuation of broker %d is recorded on this machine",
               (int)ui->ask_broker);
    } else {
        ui_evacuate(ui, ui->ask_broker);
    }
}

void recall_follow(struct ui *ui, struct journal *journal)
{
    struct action_record *entry = NULL;
    struct err_text why;
    enum ui_ask lookup = ui->ask;
    enum err e = ERR_NONE;
    ui->ask = UI_ASK_NOTHING;
    switch (lookup) {
    case UI_ASK_NOTHING:
        return;
    case UI_ASK_EVACUATE:
    case UI_ASK_RESTORE:
        look_up_evacuation(ui, journal, lookup == UI_ASK_RESTORE);
        return;
    case UI_ASK_UNDO:
    case UI_ASK_RESUME:
        e = journal_load(journal, ui->ask_id, &entry, &why);
        if (e == ERR_NONE) {
            ui_replay(ui, entry, lookup == UI_ASK_UNDO);
        }
        break;
    case UI_ASK_FORGET:
        e = journal_forget(journal, ui->ask_id, &why);
        if (e == ERR_NONE) {
            ui_say(ui, STYLE_NORMAL, "action forgotten; changes already applied remain in effect");
        }
        break;
    }
    if (e != ERR_NONE) {
        ui_say(ui, STYLE_WARNING, "%s", why.text);
    }
}

bool recall_offer(struct ui *ui, struct journal *journal)
{
    /* A key meant for another prompt could accidentally abandon the interrupted action. */
    bool typing = ui->prompt.open || ui->asks_interval || ui->action.state != ACTION_CLOSED;
    if (ui->read_only || typing || cluster_id_of(ui)[0] == '\0') {
        return false;
    }
    struct action_record *entry = journal_find_unfinished(journal, cluster_id_of(ui));
    if (entry != NULL) {
        action_offer(&ui->action, entry);
    }
    return true;
}
