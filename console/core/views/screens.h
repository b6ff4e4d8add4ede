/* What a feature adds to the screens and listings: the type of `struct feature.screens`.
 *
 * Every member may be NULL. Each list ends with an element that is zeroed. */
#pragma once

#include "console/core/views/view.h"

struct command_words;

/* A listing that `cluster bundle` stores. It must print no records and no tokens. */
struct bundle_listing {
    const char *file; /* The name in the archive. With ".json", the command prints JSON. */
    const char *command;
    bool needs_barnabas;
};

/* The objects that the `:` prompt finds by name, besides topics, groups and brokers. */
struct finder_source {
    const char *noun; /* Choosing an object runs "NOUN describe NAME". */
    const char *help;
    const char *(*name_at)(const struct model *m, int index); /* NULL after the last. */
};

struct screens {
    const struct view_ops *const *views;
    const struct view_extension *const *extensions; /* Its additions to other features' views. */
    const struct tab *tabs;                         /* See ui/page.h. */
    const struct subtab *subtabs;
    const struct row_action *menu;  /* See ui/row_actions.h. */
    const struct screen_task *task; /* See app/interactive/screen_tasks.h. */
    const struct bundle_listing *bundle;
    const struct finder_source *finder;
    /* Overwrites the secrets in `text`, a copy of the prompt's input, which has the words `w`. */
    void (*mask_prompt)(const struct view *v, const struct command_words *w, char *text);
};

#define VIEWS(...)           ((const struct view_ops *const[]){__VA_ARGS__, nullptr})
#define VIEW_EXTENSIONS(...) ((const struct view_extension *const[]){__VA_ARGS__, nullptr})
#define BUNDLE_LISTINGS(...) ((const struct bundle_listing[]){__VA_ARGS__, {}})
