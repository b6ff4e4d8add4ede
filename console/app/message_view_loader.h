/* Fetches the records that the messages view requests and delivers them to the view. */
#ifndef CONSOLE_APP_MESSAGE_VIEW_LOADER_H
#define CONSOLE_APP_MESSAGE_VIEW_LOADER_H

#include "console/cluster/record_fetcher.h"
#include "console/ui/ui.h"

struct record_loader {
    struct record_fetcher peek;
    struct ui *ui;
    struct admin_client *admin;
    void (*changed)(void *ctx); /* Called after new records reach the view. */
    void *ctx;
};

/* Initializes the loader. `ui`, `admin` and `ctx` must outlive it, and `r` must not be moved. */
void record_loader_init(struct record_loader *r, struct ui *ui, struct admin_client *admin,
                        void (*changed)(void *ctx), void *ctx);
/* Starts a fetch if the current view needs records. Call it after every UI event. */
void record_loader_update(struct record_loader *r);
/* Schedules another fetch if the view is following the end of the log. Call it after each poll. */
void record_loader_tick(struct record_loader *r);
/* Returns true if no fetch is needed or in flight. */
bool record_loader_is_idle(const struct record_loader *r);
/* Free the admin client first, so that no fetch is still in flight. */
void record_loader_free(struct record_loader *r);

#endif
