/* The step that adds consequences to every preview. It runs after a kind's plan(), does no I/O, and
 * tells the poller what it needs.
 *
 * A kind only declares effects. The step derives the records and bytes that go, the groups that
 * have not read them, the current users of the objects, and whether the change can be undone. It
 * asks for a typed confirmation if records may go. That does not depend on the counts, which may be
 * unknown, and which producers change at any time.
 *
 * The counts come from a survey: one poll that also reads every group, the clients, the other users
 * of topics and the affected partitions. A shell command waits for it, and a dialog updates its
 * lines.
 *
 * Its lines and figures change with the traffic, so they are not compared when the plan is checked
 * again. The need for a confirmation is. */
#pragma once

#include "console/core/engine/action.h"
#include "console/core/engine/name_list.h"

enum effect_type {
    EFFECT_REMOVES_BROKER,
    EFFECT_REMOVES_VOTER,   /* broker: the node id */
    EFFECT_REMOVES_TOPIC,   /* topic; and row, if that is to name its records and users */
    EFFECT_REMOVES_RECORDS, /* topic, partition, and the offsets [from, to) */
    /* key, old_value, new_value; and topic, or else broker, which is MODEL_NO_BROKER for the
     * cluster's default. The values are those in force, even if inherited; NULL means unknown.
     * Also removes_override. */
    EFFECT_CHANGES_SETTING,
    /* As EFFECT_REMOVES_RECORDS, but the bytes stay. `to` may be MODEL_NONE, the log's end. */
    EFFECT_HIDES_RECORDS,
    /* topic, partition, and a group's offset before (from) and after (to), or MODEL_NONE */
    EFFECT_MOVES_OFFSET,
    /* Data outside the live logs: records and bytes, each MODEL_NONE if it is not measured */
    EFFECT_ERASES_COPY,
    EFFECT_ERASES_HELD_TOPIC, /* topic_id */
    EFFECT_USES_TOPIC,        /* topic */
    /* The kind writes a line itself, from the survey's groups and users of topics. */
    EFFECT_NEEDS_SURVEY,
    EFFECT_USES_PRINCIPAL /* name, as in "User:alice" or "Group:sre" */
};

/* Each type uses the members that its comment names. */
struct effect {
    enum effect_type type;
    const char *topic;
    int32_t partition;
    int32_t broker;
    int64_t from;
    int64_t to;
    int64_t records;
    int64_t bytes;
    struct uuid topic_id;
    const char *name;
    const char *key;
    const char *old_value;
    const char *new_value;
    bool removes_override;
    struct action_row *row;
    struct effect *next;
};

/* A config of topics, and its default, by which the brokers keep a copy of records outside the log.
 */
struct copy_setting {
    const char *key;
    const char *loss; /* What a stricter value means, as in "older restore points are erased". */
    /* Returns true if a change with these values, which are NULL if unknown, loses the copy.
     * `effects` are all those of the plan, or NULL. Default: the value is a period that gets
     * shorter, and the preview shows both values. */
    bool (*ends_copy)(const char *from, const char *to, const struct effect *effects);
};

struct topic_use {
    const char *user;
    const char *topic;
};

/* The topics that the objects of one feature read or write. Those of one object are adjacent. */
struct topic_uses {
    const char *noun; /* Such as "connector". */
    const char *plural;
    struct topic_use *items;
    int count;
    bool is_complete;
};

/* What a feature adds to the consequences of every kind's plan. Each member may be NULL. */
struct feature_consequences {
    const struct copy_setting *copy_settings; /* The last one has no key. */
    /* Fills in `out`, with its items in `arena`. Returns false if there can be no such objects. */
    bool (*list_topic_uses)(const struct model *m, struct arena *arena, struct topic_uses *out);
};

/* Adds an effect to plan->effects. Copies it and its strings to the plan's arena. */
void consequences_declare(struct action_plan *plan, struct effect effect);
#define PLAN_EFFECT(plan, ...) consequences_declare(plan, (struct effect){.type = __VA_ARGS__})

/* For the parts of the step. `label` and `name` are static. */
char *consequences_add_line(struct action_plan *plan, const char *label);
/* Adds a number to the JSON output, which shows an unknown value as null. */
void consequences_add_figure(struct action_plan *plan, const char *name, int64_t value);
/* Appends the list to `line`, and adds its length as the figure `plural`. */
void consequences_show_names(struct action_plan *plan, char line[TEXT_MAX], const char *plural,
                             const struct name_list *list, bool is_complete);
/* Makes the operator type the name of the spec's topic, group or broker, or else "cluster", unless
 * the kind has chosen a name. */
void consequences_require_confirmation(struct action_plan *plan, const struct action_spec *spec);
struct model_client;
/* Returns true if `principal` is Group:NAME and the client is known to be a member. */
bool consequences_is_member(const struct model_client *client, const char *principal);

/* Runs the step on a plan that is possible. */
void consequences_review(struct action_plan *plan, const struct action *a, const struct model *m);
/* Adds the survey to `scope` while the plan awaits one. */
void consequences_poll_scope(const struct action *a, struct poll_scope *scope);
/* If the plan on screen awaits a survey that `now` has, gives it the lines and figures of `now`. */
void consequences_update(struct action_plan *shown, const struct action_plan *now);
