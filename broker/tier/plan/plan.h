/* Decides what a broker does with a partition's remote segments. These functions change nothing and
 * do no I/O, so they may be called at any time. Their results borrow from the view.
 *
 * A review asks them in this order, and takes a new view after it has applied an answer:
 * retention_summarize(), chain_choose_mode(), retention_plan_start(), chain_plan(), tier_plan(). */
#pragma once

#include "broker/tier/plan/view.h"

enum upload_kind {
    UPLOAD_NONE,
    UPLOAD_LOCAL,    /* A segment of the log is due. */
    UPLOAD_TAKE_OVER /* None is, so a borrowed segment is copied to this cluster's key. */
};

/* Why a local segment that is due has to wait. */
enum upload_obstacle {
    OBSTACLE_NONE,
    OBSTACLE_LOST_START, /* The replica has yet to find out whether it has lost segments. */
    OBSTACLE_TOO_MANY_SEGMENTS
};

struct upload_plan {
    enum upload_kind kind;
    struct log_segment_info local;         /* For UPLOAD_LOCAL. */
    enum upload_obstacle obstacle;         /* For UPLOAD_LOCAL. */
    const struct remote_segment *borrowed; /* For UPLOAD_TAKE_OVER. */
    bool rolls_log; /* The active segment has records whose remote segment is damaged. */
    /* A damaged segment to rebuild from its log object before anything else, or NULL. */
    const struct remote_segment *rebuilt;
    int64_t rebuild_offset; /* The next value of that field in struct remote_damage. */
};

struct deletion_plan {
    const struct remote_segment *segments[TIER_BATCH_SEGMENTS]; /* The first obsolete ones. */
    bool keeps_objects[TIER_BATCH_SEGMENTS]; /* That segment is only released from the log. */
    size_t count;
    int64_t obsolete_segments; /* Including the later ones. */
    int64_t obsolete_bytes;
};

struct tier_plan {
    struct upload_plan upload;
    struct deletion_plan deletion;
};

/* Plans the next upload and the next deletions. Takes time linear in the number of segments. */
struct tier_plan tier_plan(const struct tier_view *view);

/* chain.c. All but the first require a replica. */
struct chain_plan {
    struct chain chain;  /* The caller frees its items. */
    bool is_describable; /* The chain may replace the stored one. */
    /* These are only for a mirrored log. */
    int64_t upload_offset;  /* In the next segment to copy, or -1. */
    bool rolls_log;         /* The chain needs records of the active segment. */
    bool delays_compaction; /* A compaction would outdate the copies before they form a chain. */
};

/* Returns the link's segment, or NULL. */
const struct remote_segment *chain_segment(const struct remote_log *remote,
                                           const struct chain_link *link);
/* Returns the mode in which the replica continues, which depends on whether its copies fit
 * together. */
enum tier_mode chain_choose_mode(const struct tier_view *view);
/* Builds the chain that the leader should describe. Requires TIER_ROLE_LEADER and
 * view->description.is_tracked. */
struct chain_plan chain_plan(const struct tier_view *view);
/* Returns true if a description in the store may name the finished segment. */
bool chain_protects(const struct tier_view *view, const struct remote_segment *segment);
/* Returns true if the log is mirrored, `segment` is not the copy of a local segment, and other
 * copies have replaced it. */
bool chain_is_outdated_segment(const struct tier_view *view, const struct remote_segment *segment);

/* retention.c. All but the last two require a replica. */
/* Returns view->summary with current values, except for the obsolete segments. */
struct remote_summary retention_summarize(const struct tier_view *view);
/* Returns the offset after the records that are known to have been deleted from remote storage. */
int64_t retention_deleted_end(const struct tier_view *view);
/* Returns the log start offset that the leader should have, which is never below the current one or
 * retention_deleted_end(). `local_expired_end` is the result of log_expired_end(). */
int64_t retention_plan_start(const struct tier_view *view, int64_t local_expired_end);
/* Returns true if the log no longer needs the segment. Requires view->may_delete. */
bool retention_is_obsolete(const struct tier_view *view, const struct remote_segment *segment);
/* Returns true if a restore point or a borrower may need the objects of an obsolete segment. */
bool retention_is_referenced(const struct tier_view *view, const struct remote_segment *segment);

/* borrowing.c */
/* Returns true if the finished segment's objects belong to the source of a restore. */
bool borrowing_is_borrowed(const struct remote_log *log, const struct remote_segment *segment);
/* Returns true if the segment is borrowed, and the log has an intact copy under its own key. */
bool borrowing_has_own_segment(const struct remote_log *log, const struct remote_segment *segment);
/* Returns true if the segment's key is a borrowed one, in whichever state the segment is. */
bool borrowing_has_borrowed_key(const struct remote_segment *segment);
/* Returns true if a borrower may read objects that belong to the segment. */
bool borrowing_is_lent(struct lent_range lent, const struct remote_segment *segment);
