#include "console/app/playback.h"

#include <stdio.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "console/actions/journal_files.h"
#include "console/model/time_format.h"

enum { MAX_GAP_MS = 5000, MIN_GAP_MS = 100 };

char *rewind_folder(void)
{
    char root[LEDGER_PATH_BYTES];
    char path[LEDGER_PATH_BYTES + sizeof "/history"];
    if (ledger_root(root, NULL) != ERR_NONE) {
        return NULL;
    }
    snprintf(path, sizeof path, "%s/history", root);
    return mem_strdup(path);
}

char *rewind_path(const char *folder, const char *what)
{
    char newest[4096] = "";
    if (strcmp(what, "last") != 0) {
        return mem_strdup(what);
    }
    if (folder != NULL) {
        tape_newest(folder, newest, sizeof newest);
    }
    return newest[0] == '\0' ? NULL : mem_strdup(newest);
}

void rewind_init(struct rewind *r, const char *folder)
{
    memset(r, 0, sizeof *r);
    r->folder = folder == NULL ? NULL : mem_strdup(folder);
}

void rewind_free(struct rewind *r)
{
    tape_close(r->tape);
    mem_free(r->folder);
    memset(r, 0, sizeof *r);
}

static bool show(struct rewind *r, struct ui *ui, int index)
{
    const struct model *m = NULL;
    struct err_text text;
    if (tape_load(r->tape, index, &m, &text) != ERR_NONE) {
        ui_say(ui, STYLE_WARNING, "%s", text.text);
        return false;
    }
    r->index = index;
    ui_show_past(ui, m, index + 1, tape_count(r->tape));
    model_unref(m);
    return true;
}

enum err rewind_replay(struct rewind *r, const char *what, struct ui *ui, struct err_text *text)
{
    char *path = rewind_path(r->folder, what);
    if (path == NULL) {
        err_set(text, "nothing was recorded yet below %.300s",
                r->folder == NULL ? "a state folder" : r->folder);
        return ERR_NOT_FOUND;
    }
    enum err e = tape_open(path, &r->tape, text);
    mem_free(path);
    if (e != ERR_NONE) {
        return e;
    }
    r->replay = true;
    if (!show(r, ui, 0)) {
        err_set(text, "%s", ui->message);
        return ERR_CORRUPT;
    }
    return ERR_NONE;
}

static void back_to_now(struct rewind *r, struct ui *ui)
{
    tape_close(r->tape);
    r->tape = NULL;
    if (ui->past != NULL) {
        ui_show_past(ui, NULL, 0, 0);
        ui_say(ui, STYLE_NORMAL, "this is how it is now");
    }
}

/* What the recorder of this console, and others, have written. The index is where now would be. */
static bool open_tape(struct rewind *r, struct ui *ui)
{
    struct err_text text = {""};
    char path[4096];
    const struct model *m = ui->model;
    if (r->folder == NULL || m == NULL || m->cluster_id == NULL) {
        ui_say(ui, STYLE_NORMAL, "nothing was recorded");
        return false;
    }
    snprintf(path, sizeof path, "%s/%s", r->folder, m->cluster_id);
    if (tape_open(path, &r->tape, &text) != ERR_NONE) {
        ui_say(ui, STYLE_WARNING, "%s", text.text);
        return false;
    }
    r->index = tape_before(r->tape, m->taken_ms) + 1;
    if (r->index == 0) {
        ui_say(ui, STYLE_NORMAL, "nothing was recorded before this");
        back_to_now(r, ui);
    }
    return r->index > 0;
}

/* "20m" before now; of a recording, before its end. False: it is no time, which is said. */
static bool read_at(const struct rewind *r, struct ui *ui, const char *word, int64_t *at_ms)
{
    int64_t now_ms = r->replay ? tape_taken_ms(r->tape, tape_count(r->tape) - 1) : ui->now_ms;
    bool good = moment_read(word, now_ms, at_ms);
    if (!good) {
        ui_say(ui, STYLE_WARNING, "at takes a time: %s", MOMENT_USAGE);
    }
    return good;
}

/* The last one that is so old, or the first that is not older. */
static int index_by_minutes(const struct rewind *r, const struct ui *ui, int minutes)
{
    int64_t at_ms = ui_shown(ui)->taken_ms + INT64_C(60000) * minutes;
    return minutes < 0 ? tape_before(r->tape, at_ms + 1) : tape_before(r->tape, at_ms) + 1;
}

static void go_to(struct rewind *r, struct ui *ui, int to)
{
    int last = tape_count(r->tape) - 1;
    if (to > last && !r->replay) {
        back_to_now(r, ui);
        return;
    }
    int near = to < 0 ? 0 : to > last ? last : to;
    if ((near != r->index || ui->past == NULL) && !show(r, ui, near)) {
        return;
    }
    if (to != near) {
        ui_say(ui, STYLE_NORMAL, "%s",
               to < 0 ? "nothing was recorded before this" : "the recording ends here");
    }
}

void rewind_follow(struct rewind *r, struct ui *ui)
{
    char at[sizeof ui->at];
    int64_t at_ms = 0;
    int step = ui->step;
    int minutes = ui->minutes;
    memcpy(at, ui->at, sizeof at);
    ui->step = 0;
    ui->minutes = 0;
    ui->at[0] = '\0';
    if (!r->replay && r->tape != NULL && ui->past == NULL) {
        back_to_now(r, ui); /* by another key */
    }
    if ((at[0] != '\0' && !read_at(r, ui, at, &at_ms)) ||
        (at[0] == '\0' && step == 0 && minutes == 0) || (r->tape == NULL && !open_tape(r, ui))) {
        return;
    }
    int to = at[0] != '\0'  ? tape_before(r->tape, at_ms + 1)
             : minutes != 0 ? index_by_minutes(r, ui, minutes)
                            : r->index;
    go_to(r, ui, to + step);
}

int64_t rewind_gap_ms(const struct rewind *r)
{
    ASSERT(r->replay);
    if (r->index + 1 >= tape_count(r->tape)) {
        return -1;
    }
    int64_t gap = tape_taken_ms(r->tape, r->index + 1) - tape_taken_ms(r->tape, r->index);
    return gap < MIN_GAP_MS ? MIN_GAP_MS : gap > MAX_GAP_MS ? MAX_GAP_MS : gap;
}
