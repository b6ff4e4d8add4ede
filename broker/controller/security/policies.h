/* Enforces tenant policies, which replace the plug-ins of KIP-108 and KIP-133.
 *
 * A rule is a row of STORED_POLICIES with the key "PREFIX NAME". The active controller parses the
 * rules and adds up their totals once, in slices. Each request then adjusts the totals, so that its
 * cost does not depend on the number of topics. An API that creates, deletes, grows or configures
 * topics must therefore set controller_api.uses_policies, and call policies_charge(). */
#pragma once

#include "broker/controller/controller_internal.h"
#include "broker/controller/security/policy_rule.h"
#include "common/wire/messages/alter_policies.h"

enum { POLICY_PARSE_ITEMS = 16 }; /* the share of a slice that parsing one rule takes */

/* A pass over the topics with a rule's prefix. Zero-initialise it. */
struct policy_scan {
    char next[256];                                  /* the topic at which the next slice begins */
    struct alter_policies_response_preview *preview; /* Receives the violators, unless NULL. */
    struct arena *arena;                             /* for `preview` */
};

struct policies {
    struct arena arena;
    struct policy_rule *items; /* sorted by prefix; an invalid rule has no `def` */
    int32_t count;
    int32_t loaded_count;
    struct policy_scan scan; /* of the first rule that is not loaded */
    const char *warning;     /* about an invalid rule, or NULL */
};

/* Checks an image in which one rule has been set or deleted. Returns false, and sets `text`, if a
 * rule that this affects contradicts one of a shorter prefix. */
bool policies_agree(const struct image *image, const struct broker_settings *settings,
                    const char *prefix, const char *name, struct err_text *text);
/* Returns true if the topic's rules of this name, which must be about a number, all allow `number`.
 * It reads the rows, so it also works outside a request. */
bool policies_allow_number(const struct controller *controller, const char *topic, const char *name,
                           int64_t number);
/* Adds the topics to rule->used. Returns false if *items_left is used up first. */
bool policies_scan(const struct image *image, struct policy_rule *rule, struct policy_scan *scan,
                   int64_t *items_left);

/* task.c calls these three: when a request starts; before its handler, until the result is true;
 * and when its records have been appended. */
void policies_begin_request(struct controller *controller);
bool policies_load(struct controller *controller, int64_t *items_left);
void policies_end_request(struct controller *controller);
/* Frees controller->policies. The next request loads them again. */
void policies_reset(struct controller *controller);

/* Checks a change of one topic against the rules of all its prefixes, given the request's earlier
 * changes. Returns 0, or POLICY_VIOLATION with a message in `text`. */
enum kafka_error policies_check(const struct controller *controller,
                                const struct policy_topic *before, const struct policy_topic *after,
                                struct err_text *text);
/* Counts an accepted change towards the totals. This lasts only if the request appends records. */
void policies_charge(struct controller *controller, const struct policy_topic *before,
                     const struct policy_topic *after);

HANDLERS(describe_policies);
HANDLERS(alter_policies);
