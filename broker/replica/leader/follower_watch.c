#include "broker/replica/leader/follower_watch.h"

#include "broker/replica/leader/full_follower_detection.h"
#include "broker/replica/leader/slow_follower_removal.h"
#include "broker/replica/replica_internal.h"

enum { CHECK_INTERVAL_MS = 1000, LATE_MS = 1000 };

static void schedule_check(struct replica_manager *manager)
{
    struct follower_watch *watch = &manager->follower_watch;
    watch->due_ms = env_now_ms(manager->env) + CHECK_INTERVAL_MS;
    env_timer_set(manager->env, &watch->timer, watch->due_ms);
}

static void on_timer(struct env_timer *timer)
{
    struct replica_manager *manager =
        CONTAINER_OF(timer, struct replica_manager, follower_watch.timer);
    struct follower_watch *watch = &manager->follower_watch;
    if (env_now_ms(manager->env) > watch->due_ms + LATE_MS) {
        watch->resumed_ms = env_now_ms(manager->env);
    }
    LIST_FOREACH_ENTRY(replica, &watch->replicas, struct replica, lag_node) {
        bool may_be_full = full_followers_check(replica);
        bool may_be_slow = slow_follower_removal_check(replica);
        if (!may_be_full && !may_be_slow) {
            list_remove(&replica->lag_node);
        }
    }
    full_followers_send_queries(manager);
    if (!list_empty(&watch->replicas)) {
        schedule_check(manager);
    }
}

void follower_watch_add(struct replica *replica)
{
    struct replica_manager *manager = replica->manager;
    if (!list_empty(&replica->lag_node) || manager->config.rpc == nullptr) {
        return;
    }
    list_push(&manager->follower_watch.replicas, &replica->lag_node);
    if (!env_timer_armed(&manager->follower_watch.timer)) {
        schedule_check(manager);
    }
}

void follower_watch_init(struct replica_manager *manager)
{
    list_init(&manager->follower_watch.replicas);
    list_init(&manager->follower_watch.space_queries);
    manager->follower_watch.timer.fire = on_timer;
}

void follower_watch_stop(struct replica_manager *manager)
{
    env_timer_cancel(manager->env, &manager->follower_watch.timer);
    full_followers_cancel_queries(manager);
}
