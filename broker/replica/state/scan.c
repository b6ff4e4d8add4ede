/* A scan follows the slots of the change table, which stay in place while replicas come and go. */
#include "broker/replica/state/scan.h"

#include "broker/replica/replica_internal.h"

static void run_slice(struct env_post *post)
{
    struct replica_scan *scan = CONTAINER_OF(post, struct replica_scan, resume);
    struct replica_manager *manager = scan->manager;
    for (int32_t left = manager->config.replication.slice_items;
         scan->next_slot < manager->changes.count; left--) {
        if (left == 0) {
            env_post(manager->env, post);
            return;
        }
        struct replica *replica = change_table_at(&manager->changes, scan->next_slot++);
        if (replica != NULL && !replica->deleting) {
            scan->visit(replica);
        }
    }
    scan->manager = NULL;
    scan->done(manager);
}

void replica_scan_start(struct replica_scan *scan, struct replica_manager *manager,
                        void (*visit)(struct replica *replica),
                        void (*done)(struct replica_manager *manager))
{
    ASSERT(scan->manager == NULL);
    *scan = (struct replica_scan){.manager = manager, .visit = visit, .done = done};
    env_post_init(&scan->resume, run_slice);
    run_slice(&scan->resume);
}

void replica_scan_cancel(struct replica_scan *scan)
{
    if (scan->manager != NULL) {
        env_post_cancel(scan->manager->env, &scan->resume);
        scan->manager = NULL;
    }
}
