/* The state that scheduler.c and client_job.c share. */
#pragma once

#include "broker/env/scheduler.h"
#include "common/base/hash.h"

/* The members of one level of the hierarchy that wait for a turn, ordered by virtual time. */
struct fair_queue {
    struct heap waiting;
    int64_t virtual_us; /* The highest virtual time at which a turn has begun. */
};

struct tenant {
    struct scheduler *scheduler;
    uint64_t id; /* Never reused, and never 0. */
    int client_count;
    int64_t virtual_us;
    struct heap_node node; /* In scheduler.tenants while `turns` is not empty. */
    struct fair_queue turns;
    struct list slot_waiters; /* Turns that wait for the memory slot. */
    bool slot_is_taken;
    struct list waiting_jobs;
    bool has_job_on_worker;
    UT_hash_handle hh;
    char name[];
};

struct scheduler_client {
    struct tenant *tenant;
    int refs;
    int64_t virtual_us;
    /* Only the client's oldest pending turn is in its tenant's queue. Otherwise each turn that it
     * takes would make the keys of all its others outdated. The later ones all have the key 0. */
    struct turn *first_turn;
    struct heap later_turns;
    int64_t measured_us; /* For scheduler_take_measured_us(). */
    bool is_closed;
    bool has_priority;
    bool last_turn_was_long;
    char *quota_user; /* NULL unless a request_percentage quota applies. */
    char *quota_client_id;
};

struct running_turn {
    struct scheduler_client *client; /* NULL between turns. */
    const char *activity;
    int64_t start_us;
    int64_t start_cpu_us; /* -1 if the client had no quota when the turn began. */
    bool was_checked;
    bool was_cut_short;
};

struct scheduler {
    struct env *env;
    struct tenant *tenants_by_name;
    struct fair_queue tenants;
    struct scheduler_client *background;
    struct env_post run_round;
    struct running_turn turn;
    int64_t round_us; /* The time of the turns since the last poll. */
    bool round_is_over;
    bool is_measuring;
    uint64_t tenants_created;
    uint64_t last_tenant_id;
    uint64_t busy_tenant_id; /* The tenant that last used up the time of a round. */
    int64_t shared_until_ms; /* Until this time, several tenants count as active. */
    int64_t last_round_us;
    uint64_t last_application_id; /* The tenant of the last scheduler_note_application(). */
    int64_t rivals_until_ms;
    int64_t simulated_us;
    int64_t slow_turn_us;
    struct err_text slow_turn;
    scheduler_quota_fn *charge_quota;
    void *quota_ctx;
    struct list jobs;
    void (*drained)(void *ctx);
    void *drained_ctx;
};
