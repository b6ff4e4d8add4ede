/* reader: reads the records that a screen wants, and hands them to it. */
#ifndef CONSOLE_APP_RECORD_LOADER_H
#define CONSOLE_APP_RECORD_LOADER_H

#include "console/cluster/record_fetcher.h"
#include "console/ui/ui.h"

struct reader {
    struct peek peek;
    struct ui *ui;
    struct asker *asker;
    void (*changed)(void *ctx); /* the screen has something new to show */
    void *ctx;
};

/* All borrowed; it must stay where it is. */
void reader_init(struct reader *r, struct ui *ui, struct asker *asker, void (*changed)(void *ctx),
                 void *ctx);
/* After everything that may have changed the screen. */
void reader_follow(struct reader *r);
/* Another round has passed: what follows the end of a log is read again. */
void reader_tick(struct reader *r);
/* Nothing is wanted, and nothing under way. */
bool reader_is_quiet(const struct reader *r);
/* After the asker. */
void reader_free(struct reader *r);

#endif
