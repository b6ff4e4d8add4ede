/* The step that adds consequences to every preview. It runs after a kind's plan(), does no I/O, and
 * tells the poller what it needs.
 *
 * A kind only declares effects. The step derives the records and bytes that go, the groups that
 * have not read them, the current users of the objects, and whether the change can be undone. It
 * asks for a typed confirmation if unread records go, or if it cannot tell.
 *
 * Its lines and figures change with the traffic, so they are not compared when the plan is checked
 * again. The need for a confirmation is. */
#pragma once

#include "console/actions/engine/action.h"

enum effect_type {
    EFFECT_REMOVES_TOPIC,   /* topic */
    EFFECT_REMOVES_RECORDS, /* topic, partition, and the offsets [from, to) */
    /* key, old_value, new_value; and topic, or else broker, which is MODEL_NO_BROKER for the
     * cluster's default. The values are those in force, even if inherited; NULL means unknown. */
    EFFECT_CHANGES_SETTING,
    EFFECT_USES_TOPIC,    /* topic */
    EFFECT_USES_PRINCIPAL /* name, as in "User:alice" */
};

/* Each type uses the members that its comment names. */
struct effect {
    enum effect_type type;
    const char *topic;
    int32_t partition;
    int32_t broker;
    int64_t from;
    int64_t to;
    const char *name;
    const char *key;
    const char *old_value;
    const char *new_value;
    struct effect *next;
};

/* Adds an effect to plan->effects. Copies it and its strings to the plan's arena. */
void consequences_declare(struct action_plan *plan, struct effect effect);
#define PLAN_EFFECT(plan, ...) consequences_declare(plan, (struct effect){.type = __VA_ARGS__})

/* For the parts of the step. `label` and `name` are static. */
char *consequences_add_line(struct action_plan *plan, const char *label);
/* Adds a number to the JSON output, which shows an unknown value as null. */
void consequences_add_figure(struct action_plan *plan, const char *name, int64_t value);
/* Makes the operator type the name of the spec's topic, group or broker, or else "cluster", unless
 * the kind has chosen a name. */
void consequences_require_confirmation(struct action_plan *plan, const struct action_spec *spec);

/* Runs the step on a plan that is possible. */
void consequences_review(struct action_plan *plan, const struct action *a, const struct model *m);
