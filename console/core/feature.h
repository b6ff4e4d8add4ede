/* A feature is a folder of console/features. Its one table tells the core all that it adds, and the
 * core reaches features only through these tables. console/features/list.c lists them. */
#pragma once

struct command_words;
struct model;
struct ui;
struct view;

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

/* Each member may be NULL, and each list ends with a zeroed element. The header that defines a
 * member's type describes it. position.h gives the order of the lists that features share. */
struct feature {
    /* Its commands (text/command.h), which may also extend another feature's nouns and commands. */
    const struct command_noun *nouns;
    const struct command *commands;
    const struct command_alias *aliases;
    const struct parameter *options;             /* Those that set a client setting. */
    const struct placeholder *placeholders;      /* text/command_completion.h */
    const struct action_ops *const *actions;     /* The kinds that the change journal names. */
    const struct command_vocabulary *vocabulary; /* text/command_phrases.h */

    /* Its data. */
    const struct client_settings *settings;          /* client/config/client_config.h */
    const struct feature_facts *facts;               /* snapshot/facts.h */
    const struct feature_polling *polling;           /* poller/responses/polling.h */
    const struct health_condition *conditions;       /* health/health_conditions.h */
    const struct feature_consequences *consequences; /* engine/consequences.h */
    const struct json_section *json_sections;        /* app/reference/json_reference.h */

    /* Its screens. */
    const struct view_ops *const *views;            /* views/view.h */
    const struct view_extension *const *extensions; /* Its additions to other features' views. */
    const struct tab *tabs;                         /* ui/page.h */
    const struct subtab *subtabs;
    const struct row_action *menu;  /* ui/row_actions.h */
    const struct screen_task *task; /* app/interactive/screen_tasks.h */
    const struct bundle_listing *bundle;
    const struct finder_source *finder;
    const struct key_help *key_help; /* term/key_bindings.h */
    /* Sees a key before the dialog of an action does. Returns true if it has handled the key. */
    bool (*handle_dialog_key)(struct ui *ui, int key);
    /* Overwrites the secrets in `text`, a copy of the prompt's input, which has the words `w`. */
    void (*mask_prompt)(const struct view *v, const struct command_words *w, char *text);
};

/* These write a short list in place. */
#define NOUNS(...)           ((const struct command_noun[]){__VA_ARGS__, {}})
#define ALIASES(...)         ((const struct command_alias[]){__VA_ARGS__, {}})
#define ACTIONS(...)         ((const struct action_ops *const[]){__VA_ARGS__, nullptr})
#define VIEWS(...)           ((const struct view_ops *const[]){__VA_ARGS__, nullptr})
#define VIEW_EXTENSIONS(...) ((const struct view_extension *const[]){__VA_ARGS__, nullptr})
#define TABS(...)            ((const struct tab[]){__VA_ARGS__, {}})
#define SUBTABS(...)         ((const struct subtab[]){__VA_ARGS__, {}})
#define BUNDLE_LISTINGS(...) ((const struct bundle_listing[]){__VA_ARGS__, {}})

/* Keeps the pointer to `list`, which ends with NULL. Call this once, before main(). */
void feature_install(const struct feature *const list[]);
/* Returns the installed features, followed by NULL. */
const struct feature *const *feature_all();

/* Loops over the features that have `member`, with `name` pointing at each one's. */
#define FEATURES_EACH(name, member)                                                                \
    for (const struct feature *const *name##_at = feature_all(); *name##_at != nullptr;            \
         name##_at++)                                                                              \
        for (auto name = (*name##_at)->member; name != nullptr; name = nullptr)
