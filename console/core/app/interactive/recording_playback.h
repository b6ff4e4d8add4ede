/* Lets the user step through past cluster states that the console recorded to disk, either during a
 * live session or with --replay. */
#pragma once

#include "console/core/ui/ui.h"

struct playback {
    char *folder; /* From playback_folder(); owned. The other fields start as zero. */
    struct recording *recording; /* The open recording; NULL while live data is shown. */
    int index;   /* The position in the recording of the cluster snapshot on screen. */
    bool replay; /* Started with --replay, so there is no live data. */
};

/* Opens a recording for --replay and shows its first snapshot. `source` is a file, a directory, or
 * "last" for the newest recording. */
enum err playback_replay(struct playback *r, const char *source, struct ui *ui,
                         struct err_text *text);
void playback_free(struct playback *r);

/* Moves through the recording as the user requested in ui->step, ui->minutes or ui->at, and clears
 * those fields. Errors appear in the UI's message line. */
void playback_update(struct playback *r, struct ui *ui);
/* With --replay, returns the delay until the next snapshot (100 ms to 5 s), or -1 at the end. */
int64_t playback_gap_ms(const struct playback *r);

/* Returns the directory that holds recordings, or NULL if neither XDG_STATE_HOME nor HOME is
 * usable. The caller frees the string. */
char *playback_folder(void);
/* Returns the path for the --replay argument `source`: the newest recording in `folder` if `source`
 * is "last" (NULL if there is none), otherwise a copy of `source`. The caller frees it. */
char *playback_path(const char *folder, const char *source);
