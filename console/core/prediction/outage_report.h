/* Lists what an outage (outage.h) would affect, and the reassignments that would prevent that. */
#pragma once

#include "console/core/prediction/outage.h"

/* The data from which a report is made, with one bit per enum model_part_id. */
enum {
    OUTAGE_REPORT_PARTS = OUTAGE_PARTS | 1u << MODEL_LOG_DIRS | 1u << MODEL_GROUPS |
                          1u << MODEL_MEMBERS | 1u << MODEL_TRANSACTIONS
};

struct outage_partition_risk {
    const struct model_partition *partition;
    struct outage_partition predicted;
    /* The assignment that removes the risk, preferred leader first. If there is none,
     * replica_count is 0, and `advice` says what to do instead, if the partition needs anything. */
    const int32_t *replicas;
    int replica_count;
    const char *advice;
};

/* An affected consumer group or transactional id. */
struct outage_client_risk {
    const char *name;
    enum outage_effect coordinator; /* The worst effect on a partition that holds its state. */
    /* The affected partitions that the group reads, or that the open transaction has written. */
    int partition_count;
    enum outage_effect worst; /* The worst effect on those. */
};

enum { OUTAGE_MAX_NOTES = 8 };

struct outage_report {
    struct outage outage;
    struct model_impact impact;
    struct outage_verdict verdict;
    struct outage_partition_risk *partitions; /* The worst effect first, then in snapshot order. */
    int partition_count;
    int faulty_count; /* The other partitions that are offline or under min ISR already. */
    int move_count;   /* The partitions that have a new assignment. */
    struct outage_client_risk *groups;
    int group_count;
    struct outage_client_risk *transactions;
    int transaction_count;
    /* What the lists leave out, unread data first. A note may contain unsanitized text from the
     * cluster. */
    const char *notes[OUTAGE_MAX_NOTES];
    int note_count;
    bool is_complete; /* False if the lists may lack something that could not be read. */
};

/* Selects the brokers in `rack` and the nodes in `ids`, such as "1,4". Either may be NULL. The ids
 * of the result are sorted, and allocated in `arena`. Returns ERR_INVALID for a malformed list, or
 * ERR_NOT_FOUND if the rack or a node does not exist, and sets `text`. */
enum err outage_select(const struct model *m, const char *rack, const char *ids,
                       struct arena *arena, struct outage *out, struct err_text *text);

/* The report is allocated in `arena`, and points into the snapshot and o->nodes. */
struct outage_report outage_report_of(const struct outage *o, struct arena *arena);

/* Appends ids as "1,4,3". */
void outage_ids_text(const int32_t *ids, int count, char out[TEXT_MAX]);
