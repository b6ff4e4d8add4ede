/* The ACL operations that a plan needs, so that a user who lacks one is told before confirming.
 *
 * The evidence is Kafka's authorized operations (KIP-430). A snapshot has those on the cluster, and
 * console/core/executor/rights_check.h asks for those on topics and groups. Kafka reports none for
 * transactional ids and users, so the snapshot's ACLs decide there, if they leave no doubt.
 *
 * A right that is unknown never blocks a plan. The broker still checks every request.
 *
 * A plan that undoes or continues a remote entry may need only rights that the broker has checked
 * for its author. Otherwise a user who may alter the topic `scratch` could store an entry for that
 * topic whose rows say that retention.ms of `payments` was 1000, and wait for an administrator to
 * undo it. */
#pragma once

#include "common/acl/acl.h"
#include "console/core/engine/action.h"

struct right {
    enum acl_resource_type type;
    const char *name; /* Borrowed from the plan or the spec. */
    enum acl_operation operation;
};

struct right_list {
    struct arena *arena;
    const struct model *model;
    struct right *items;
    int count;
};

/* What a kind needs. A member that is left out needs nothing. */
struct action_rights {
    enum acl_operation on_cluster; /* The menu knows only this one. */
    enum acl_operation on_topics;  /* On the topic that each changed row names. */
    enum acl_operation on_groups;  /* On spec->group, or on each row for marked groups. */
    /* Calls rights_add() for the rights that depend on the arguments or on the rows. */
    void (*list)(struct right_list *out, const struct action_plan *plan,
                 const struct action_spec *spec);
};

/* Ignores a right that is among the last few of the list. `name` is unused for the cluster. */
void rights_add(struct right_list *list, enum acl_resource_type type, const char *name,
                enum acl_operation operation);
/* Returns true if the snapshot shows that the user lacks this operation on the cluster. */
bool rights_lack_on_cluster(const struct model *m, enum acl_operation operation);
/* Returns true if the broker evidently knows the user as m->security.principal, which is only the
 * name of the login. The evidence is an ACL for that name, which lets the user list the ACLs. */
bool rights_know_principal(const struct model *m);
/* The right that stands for a plan which lists none, such as a change of a connector. */
#define RIGHT_OF_LAST_RESORT ((struct right){ACL_CLUSTER, "", ACL_ALTER})
/* Returns true if the broker has checked that the author of the remote `entry` has `right`. */
bool rights_were_checked(const struct change_entry *entry, struct right right);
/* Writes the notice of a plan that lacks `first` and `other_count` more rights. */
void rights_format_refusal(const struct right *first, int other_count, char out[TEXT_MAX]);

/* Sets plan->rights. Refuses a possible plan if the user is known to lack one of them, or if it
 * exceeds the rights of its remote entry. */
void rights_review(struct action_plan *plan, const struct action *a, const struct model *m);
/* Returns true if the previewed plan needs rights that the executor has yet to report. */
bool rights_are_awaited(const struct action *a);
/* Takes the executor's report. `refusal` is empty unless a right is missing. */
void rights_on_report(struct action *a, const char *refusal);
