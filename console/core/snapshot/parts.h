/* Describes the categories of data that a poll reads and reports on separately. */
#pragma once

#include "console/core/snapshot/model.h"

struct part_info {
    /* A feature chooses a number that no other part has, and declares it as a constant. */
    enum model_part_id id;
    const char *required_acls; /* The requests and their rights, for the manual page. */
    const char *name;          /* As in "hidden by ACLs: NAME". If NULL, the error is shown. */
    bool is_checked;           /* A failure to read it appears among the health conditions. */
    const char *unread_text;   /* If set, so does the time before its first response. */
    bool is_private;           /* It is polled only on demand, and recordings omit it. */
    bool changes_layout;       /* Its responses clear model.has_same_layout. */
};

/* A number that no feature of this console uses has a description without texts or flags. */
const struct part_info *part_info_of(enum model_part_id id);

unsigned parts_private(); /* One bit for each part with is_private. */
