/* One console's work on one change that the cluster stores. It creates or claims the entry, holds
 * its lease, and writes its status. It has one request in flight at a time, and sets no timer: the
 * owner calls change_lease_advance(). Event-loop thread only. */
#pragma once

#include "common/base/list.h"
#include "console/client/admin/admin.h"
#include "console/core/change_journal/shared_change.h"

enum change_lease_state {
    LEASE_UNSENT,
    LEASE_PENDING,  /* The first write has had no result yet. */
    LEASE_STORED,   /* The cluster has the entry, and no other console has written it since. */
    LEASE_UNSTORED, /* The cluster has not accepted a write. It may still accept a later one. */
    LEASE_TAKEN     /* Another operator works on the change, or has finished it. */
};

/* Identifies the writes of one console; see alter_shared_entry.msg. All consoles that hold an
 * entry's file use the same id, so that none waits for the lease of one that was killed. */
struct change_run {
    int64_t id;
    int number; /* Of the earlier consoles with this id. */
};

struct change_lease {
    struct list link; /* For the owner. */
    enum change_lease_state state;
    bool is_absent;       /* In LEASE_UNSTORED: the cluster has no store, or not this entry. */
    char why[TEXT_MAX];   /* The reason for one of the last two states. Unsanitized. */
    bool is_closing;      /* For the owner: the lease only ends an earlier change. */
    bool waits_for_lapse; /* The owner may set this: the console that holds the lease is dead. */

    /* Private. */
    struct admin admin;
    struct arena arena;
    char id[ACTION_ENTRY_ID_BYTES];
    int64_t run_id;
    int32_t sequence;
    int64_t version;
    struct shared_change change; /* Its summary is NULL until a claim has read it. */
    json_t *edits;               /* The members of the summary that this console has set. */
    char seen_status[TEXT_MAX];  /* As the operator saw the change before a claim. */
    bool was_seen_undone;
    bool is_claim;
    bool has_new_plan;
    bool was_plan_sent; /* With the last request. */
    bool wants_lease;
    bool was_lease_sent; /* The last write asked for it. */
    bool is_dirty;
    bool is_hurried;
    bool is_busy;
    bool is_final;      /* No further request can succeed. */
    bool has_failed;    /* The last request did. */
    bool may_be_stored; /* A write has had no response, so it may have taken the lease. */
    int64_t began_ms;   /* These times are monotonic. */
    int64_t sent_ms;
    int64_t confirmed_ms;
    int64_t due_ms;
};

/* These send nothing yet. The first takes the contents of `change`. `client` must be freed before
 * the lease, unless that is idle. */
struct change_lease *change_lease_create(struct admin_client *client, const char *id,
                                         struct change_run run, struct shared_change *change);
/* The claim fails with LEASE_TAKEN if another operator has finished or undone `entry` since it was
 * read. */
struct change_lease *change_lease_claim(struct admin_client *client,
                                        const struct change_entry *entry, struct change_run run);
void change_lease_free(struct change_lease *l);

/* These change what the next write stores. The first takes ownership of `value`. */
void change_lease_set(struct change_lease *l, const char *member, json_t *value);
void change_lease_replace_plan(struct change_lease *l, struct shared_change *change);
void change_lease_release(struct change_lease *l);
/* Makes that write due now, and not with the next renewal. */
void change_lease_hurry(struct change_lease *l);
/* Until the controller has responded, gives it so little time that its absence delays nothing. */
void change_lease_expect_no_controller(struct change_lease *l);

/* Sends the read, the write or the renewal that is due, if any. */
void change_lease_advance(struct change_lease *l);
/* Returns true if the change must not send its next request yet, because it is not known whether
 * this console holds the lease. That is never so for more than a few seconds. */
bool change_lease_is_awaited(const struct change_lease *l);
/* Returns true while the cluster may still accept something that it lacks. */
bool change_lease_has_work(const struct change_lease *l);
/* Returns the monotonic time that leases use. */
int64_t change_lease_now_ms();
