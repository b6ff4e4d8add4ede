/* A feature is a folder of console/features. Its one table tells the core all that it adds, and the
 * core reaches features only through these tables. console/features/list.c lists them. */
#pragma once

struct feature_grammar;
struct action_ops;
struct client_settings;
struct feature_facts;
struct feature_polling;
struct health_condition;
struct feature_consequences;

/* Each member but the name may be NULL. The header that defines a member's type describes it. */
struct feature {
    const char *name; /* The name of its folder. */
    const struct feature_grammar *grammar; /* text/command.h */
    /* The kinds of action that the change journal names, followed by NULL. */
    const struct action_ops *const *actions;
    const struct client_settings *settings;    /* client/config/client_config.h */
    const struct feature_facts *facts;         /* core/snapshot/facts.h */
    const struct feature_polling *polling;     /* core/poller/responses/polling.h */
    const struct health_condition *conditions; /* core/health/health_conditions.h */
    const struct feature_consequences *consequences; /* core/engine/consequences.h */
    const struct screens *screens;                   /* views/screens.h */
};

/* Keeps the pointer to `list`, which ends with NULL. Call this once, before main(). */
void feature_install(const struct feature *const list[]);
/* Returns the installed features, followed by NULL. */
const struct feature *const *feature_all();

/* Loops over the features that have `member`, with `name` pointing at each one's. */
#define FEATURES_EACH(name, member)                                                                \
    for (const struct feature *const *name##_at = feature_all(); *name##_at != nullptr;            \
         name##_at++)                                                                              \
        for (auto name = (*name##_at)->member; name != nullptr; name = nullptr)
