/* Steps the UI through recorded snapshots, either from a live session or with --replay. */
#ifndef CONSOLE_APP_RECORDING_PLAYBACK_H
#define CONSOLE_APP_RECORDING_PLAYBACK_H

#include "console/model/recording/recording.h"
#include "console/ui/ui.h"

struct playback {
    char *folder;                /* The history directory, or NULL if there is none. */
    struct recording *recording; /* The open recording; NULL while live data is shown. */
    int index;                   /* Index of the displayed snapshot. */
    bool replay;                 /* Started with --replay, so there is no live data. */
};

/* Copies `folder`, the history directory, which may be NULL. */
void playback_init(struct playback *r, const char *folder);
/* Opens a recording for --replay and shows its first snapshot. `source` is a file, a directory, or
 * "last" for the newest recording. */
enum err playback_replay(struct playback *r, const char *source, struct ui *ui,
                         struct err_text *text);
void playback_free(struct playback *r);

/* Performs and clears the UI's pending step or seek. Errors appear in the UI's message line. */
void playback_update(struct playback *r, struct ui *ui);
/* With --replay, returns the delay until the next snapshot (100 ms to 5 s), or -1 at the end. */
int64_t playback_gap_ms(const struct playback *r);

/* Returns the history directory, or NULL if there is no state directory. The caller frees it. */
char *playback_folder(void);
/* Resolves "last" to the newest recording (NULL if there is none) and copies any other `source`.
 * The caller frees the result. */
char *playback_path(const char *folder, const char *source);

#endif
