#include "console/core/app/interactive/recording_playback.h"

#include "console/base/time_format.h"
#include "console/core/change_journal/change_file.h"
#include "console/core/recording/recording.h"

enum { MAX_GAP_MS = 5000, MIN_GAP_MS = 100 };

char *playback_folder(void)
{
    char root[STATE_PATH_BYTES];
    char path[STATE_PATH_BYTES + sizeof "/history"];
    if (change_file_root(root, NULL) != ERR_NONE) {
        return NULL;
    }
    snprintf(path, sizeof path, "%s/history", root);
    return mem_strdup(path);
}

char *playback_path(const char *folder, const char *source)
{
    char newest[4096] = "";
    if (strcmp(source, "last") != 0) {
        return mem_strdup(source);
    }
    if (folder != NULL) {
        recording_find_newest(folder, newest, sizeof newest);
    }
    return newest[0] == '\0' ? NULL : mem_strdup(newest);
}

void playback_free(struct playback *r)
{
    recording_close(r->recording);
    mem_free(r->folder);
    memset(r, 0, sizeof *r);
}

static bool show_snapshot(struct playback *r, struct ui *ui, int index)
{
    const struct model *m = NULL;
    struct err_text text;
    if (recording_load(r->recording, index, &m, &text) != ERR_NONE) {
        UI_WARN(ui, "%s", text.text);
        return false;
    }
    r->index = index;
    ui_show_recorded(ui, m, index + 1, recording_count(r->recording));
    model_unref(m);
    return true;
}

enum err playback_replay(struct playback *r, const char *source, struct ui *ui,
                         struct err_text *text)
{
    char *path = playback_path(r->folder, source);
    if (path == NULL) {
        return ERR_FAIL(text, ERR_NOT_FOUND, "no recording found in %.300s",
                        text_or(r->folder, "the state directory"));
    }
    enum err e = recording_open(path, &r->recording, text);
    mem_free(path);
    RETURN_IF_ERROR(e);
    r->replay = true;
    if (!show_snapshot(r, ui, 0)) {
        return ERR_FAIL(text, ERR_CORRUPT, "%s", ui->message);
    }
    return ERR_NONE;
}

static void return_to_live(struct playback *r, struct ui *ui)
{
    RELEASE_AND_NULL(recording_close, r->recording);
    if (ui->recorded != NULL) {
        ui_show_recorded(ui, NULL, 0, 0);
        UI_INFORM(ui, "showing live data");
    }
}

/* Opens the recording of the connected cluster, positioned at the present so that the user
 * can step backwards. Shows a message and returns false if nothing earlier is recorded. */
static bool open_recording(struct playback *r, struct ui *ui)
{
    struct err_text text = {""};
    char path[4096];
    const struct model *m = ui->model;
    if (r->folder == NULL || m == NULL || m->cluster_id == NULL) {
        UI_INFORM(ui, "no recording is available to play back");
        return false;
    }
    snprintf(path, sizeof path, "%s/%s", r->folder, m->cluster_id);
    if (recording_open(path, &r->recording, &text) != ERR_NONE) {
        UI_WARN(ui, "%s", text.text);
        return false;
    }
    r->index = recording_index_before(r->recording, m->taken_ms) + 1;
    if (r->index == 0) {
        UI_INFORM(ui, "no earlier cluster state was recorded");
        return_to_live(r, ui);
    }
    return r->index > 0;
}

/* Parses the time given to the ":at TIME" command, which jumps to that point in the recorded
 * recording. With --replay, relative times count back from the end of the recording. Shows a
 * message and returns false if the time is invalid. */
static bool parse_seek_time(const struct playback *r, struct ui *ui, const char *word,
                            int64_t *at_ms)
{
    int64_t now_ms = r->replay ? recording_taken_ms(r->recording, recording_count(r->recording) - 1)
                               : ui->now_ms;
    bool good = time_parse(word, now_ms, at_ms);
    if (!good) {
        UI_WARN(ui, ":at expects a time such as %s", TIME_FORMAT_USAGE);
    }
    return good;
}

/* Returns the index of the recorded cluster snapshot to show after jumping `minutes` forwards, or
 * backwards if `minutes` is negative. */
static int index_by_minutes(const struct playback *r, const struct ui *ui, int minutes)
{
    int64_t at_ms = ui_displayed_model(ui)->taken_ms + INT64_C(60000) * minutes;
    return minutes < 0 ? recording_index_before(r->recording, at_ms + 1)
                       : recording_index_before(r->recording, at_ms) + 1;
}

static void go_to(struct playback *r, struct ui *ui, int to)
{
    int last = recording_count(r->recording) - 1;
    if (to > last && !r->replay) {
        return_to_live(r, ui);
        return;
    }
    int clamped = to < 0 ? 0 : to > last ? last : to;
    if ((clamped != r->index || ui->recorded == NULL) && !show_snapshot(r, ui, clamped)) {
        return;
    }
    if (to != clamped) {
        UI_INFORM(ui, "%s",
                  to < 0 ? "no earlier cluster state was recorded" : "the recording ends here");
    }
}

void playback_update(struct playback *r, struct ui *ui)
{
    char at[sizeof ui->at];
    int64_t at_ms = 0;
    int step = ui->step;
    int minutes = ui->minutes;
    memcpy(at, ui->at, sizeof at);
    ui->step = 0;
    ui->minutes = 0;
    ui->at[0] = '\0';
    if (!r->replay && r->recording != NULL && ui->recorded == NULL) {
        return_to_live(r, ui); /* The user left playback with Esc. */
    }
    if ((at[0] != '\0' && !parse_seek_time(r, ui, at, &at_ms)) ||
        (at[0] == '\0' && step == 0 && minutes == 0) ||
        (r->recording == NULL && !open_recording(r, ui))) {
        return;
    }
    int to = at[0] != '\0'  ? recording_index_before(r->recording, at_ms + 1)
             : minutes != 0 ? index_by_minutes(r, ui, minutes)
                            : r->index;
    go_to(r, ui, to + step);
}

int64_t playback_gap_ms(const struct playback *r)
{
    ASSERT(r->replay);
    if (r->index + 1 >= recording_count(r->recording)) {
        return -1;
    }
    int64_t gap =
        recording_taken_ms(r->recording, r->index + 1) - recording_taken_ms(r->recording, r->index);
    return gap < MIN_GAP_MS ? MIN_GAP_MS : gap > MAX_GAP_MS ? MAX_GAP_MS : gap;
}
