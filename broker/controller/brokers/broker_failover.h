/* Changes to all partitions of a broker, or to all leaderless partitions. Private to the controller
 * module; broker_failover.c explains the order of the records. */
#pragma once

#include "broker/controller/controller_internal.h"

enum failover_kind {
    FAILOVER_ELECT,     /* Elects leaders for the leaderless partitions. */
    FAILOVER_UNHEALTHY, /* Removes hung or unresponsive replicas where enough others remain. */
    FAILOVER_SHUTDOWN,  /* Removes a broker in controlled shutdown, or asks it to hand over. */
    /* The remaining kinds are removals, which must be complete before another record follows. */
    FAILOVER_DIRECTORIES,   /* Removes the replicas in failed log directories from their ISRs. */
    FAILOVER_FENCE,         /* Removes a broker from every ISR. */
    FAILOVER_RETIRE,        /* The same, before its registration is replaced or deleted. */
    FAILOVER_RETIRE_UNCLEAN /* Also removes it from every ELR, because it may have lost data. */
};

/* The replicas that a restart has left intact. */
struct intact_replicas {
    struct uuid incarnation_id; /* Of the registration that says so. */
    const struct uuid *directories;
    int32_t directory_count;
    bool has_all_directories;           /* They include each one of the previous registration. */
    const struct uuid *unsynced_topics; /* The exceptions, sorted by failover_compare_ids(). */
    int32_t unsynced_count;
};

struct failover_request {
    enum failover_kind kind;
    int32_t broker_id; /* For FAILOVER_ELECT, the broker that the caller unfences, or NO_BROKER. */
    const char *event; /* Follows "broker N" in the log. Copied. */
    const struct uuid *directories; /* The failed log directories. Copied. */
    int32_t directory_count;
    /* The broker is about to lead again, so its offline partitions need no warning. */
    bool is_clean_restart;
    struct intact_replicas intact; /* The exceptions to FAILOVER_RETIRE_UNCLEAN. Copied. */
    struct record_list last;       /* At most one record, which follows all changes. Taken over. */
};

/* Kafka reserves the first 100 directory ids. */
static inline bool directory_is_reserved(const struct uuid *id)
{
    return ARRAY_ALL(byte, id->bytes, 15, *byte == 0) && id->bytes[15] < 100;
}

/* Orders two struct uuid. */
int failover_compare_ids(const void *a, const void *b);
void failovers_init(struct controller *controller);
void failovers_drop(struct controller *controller);
/* Starts a failover, unless the same one is pending. Its first slice may add to `records`, which
 * the caller must append in this turn. Returns true if that slice has completed the failover. */
bool failover_start(struct controller *controller, struct failover_request request,
                    struct record_list *records);
/* Starts a failover outside a request. Returns false if an append failed. */
bool failover_start_now(struct controller *controller, struct failover_request request);
/* Prepares for the record that ends a broker's registration. Returns false after deferring the
 * request, whose handler must return and will run again. */
bool failover_retire(struct controller *controller, struct failover_request request,
                     struct record_list *records);
/* Returns true if a failover of the kind `from`, or of a later kind, is pending for the broker. */
bool failover_is_pending(const struct controller *controller, int32_t broker_id,
                         enum failover_kind from);
/* Starts FAILOVER_ELECT. Returns false if an append failed. */
bool failover_elect_leaderless(struct controller *controller);
/* Adds records that clear the ELR of each partition whose ISR will satisfy min.insync.replicas
 * in `next_image`, which is the result of `records`. The high watermark of such a partition can
 * advance again, so its ELR members may no longer have all committed records. */
void failover_clear_unsafe_elrs(struct controller *controller, const struct image *next_image,
                                struct record_list *records);
