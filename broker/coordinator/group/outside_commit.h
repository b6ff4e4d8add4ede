/* Notices a consumer that commits without being a member of its group. No generation fences it, and
 * nothing makes it fetch its offsets again, so it would overwrite a reset. Event-loop thread only.
 *
 * A tool that sets offsets sends the same request, and may stay connected too. A commit therefore
 * counts as a consumer's only if it has a leader epoch, is transactional, or follows another one.
 * A consumer that sends no epochs goes unnoticed until its second commit to this coordinator. */
#pragma once

#include <stdint.h>

struct scheduler_client;

/* A group's last such commit. All zeros means none. */
struct outside_commit {
    struct scheduler_client *client; /* A reference, or NULL. */
    int64_t at_ms;                   /* Monotonic. */
    bool is_transactional;
    bool is_from_consumer;
};

/* Replaces `last`, and takes a reference to the client. The caller sets next.is_from_consumer if
 * the commit has a leader epoch. */
void outside_commit_note(struct outside_commit *last, struct outside_commit next);
/* Returns true if a consumer has committed within the last minute, and is able to do so again. */
bool outside_commit_may_recur(const struct outside_commit *last, bool is_group_empty,
                              int64_t now_ms);
void outside_commit_free(struct outside_commit *last);
