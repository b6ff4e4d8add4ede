/* rewind: the screens at another time: steps the ui through a tape. */
#ifndef CONSOLE_APP_PLAYBACK_H
#define CONSOLE_APP_PLAYBACK_H

#include "console/model/recording/recording.h"
#include "console/ui/ui.h"

struct rewind {
    char *folder;      /* where the recorder writes; NULL: nowhere */
    struct tape *tape; /* NULL while the screens show what is now, unless it is a replay */
    int index;         /* of what is shown */
    bool replay;       /* there is no now */
};

/* `folder` may be NULL. */
void rewind_init(struct rewind *r, const char *folder);
/* A recording alone: a file or folder, or "last" for the newest below the folder. Shows its first
 * snapshot. */
enum err rewind_replay(struct rewind *r, const char *what, struct ui *ui, struct err_text *text);
void rewind_free(struct rewind *r);

/* Does what ui->step, ->minutes and ->at ask for and sets them back. What cannot be done is said in
 * the ui. */
void rewind_follow(struct rewind *r, struct ui *ui);
/* Of a replay: how long until the next snapshot, as it was then, 5 s at most; -1 at the end. */
int64_t rewind_gap_ms(const struct rewind *r);

/* ROOT/history, below the root of the ledger. The caller's; NULL when there is none. */
char *rewind_folder(void);
/* The folder that "last" means, or a copy of `what`. The caller's; NULL when there is none. */
char *rewind_path(const char *folder, const char *what);

#endif
