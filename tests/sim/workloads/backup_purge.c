/* Purges backups at random in some runs. After the last fault, purges only the restore points that
 * cannot expire in time, so that the others must go by themselves. */
#include "broker/metadata/held_topics.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/purge_backup.h"
#include "tests/sim/workloads/tiering.h"

enum { THINK_MS = 600, EARLY_RUNS_PERCENT = 40, EARLY_PURGE_PERCENT = 15 };

struct backup_purger {
    struct actor actor;
    bool in_flight;
    bool purges_early;
};

/* If purges keep failing, the points are reported as left over. */
static void on_purged(struct call *call, UNUSED const struct client_result *result)
{
    ((struct backup_purger *)call->ctx)->in_flight = false;
}

static void purge(struct backup_purger *self, const struct uuid *id, bool is_deleted)
{
    struct simulation *run = self->actor.simulation;
    struct call *call =
        call_new(self->actor.client, is_deleted ? WIRE_ALTER_DELETED_TOPIC : WIRE_PURGE_BACKUP, 0,
                 on_purged, self);
    if (is_deleted) {
        struct alter_deleted_topic_request *body = call->body;
        body->topic_id = *id;
        body->purge = true;
        restore_points_on_topic_purge(run, id);
    } else {
        struct purge_backup_request *body = call->body;
        bool purges_all = run->recovering || random_chance(run, 50);
        body->topic_id = *id;
        body->before_ms = purges_all ? INT64_MAX : restore_points_choose_time(run, id);
    }
    sim_note(run->sim, "the operator purges the backup of topic id %s", UUID_TEXT(id));
    run->stats->tiering.purges++;
    self->in_flight = true;
    call_send(call, cluster_any(), TIERING_REQUEST_TIMEOUT_MS, 0);
}

static void step(struct actor *actor)
{
    struct backup_purger *self = CONTAINER_OF(actor, struct backup_purger, actor);
    struct simulation *run = actor->simulation;
    const struct image *image = checker_committed_image(run->checker);
    actor_within(actor, THINK_MS);
    bool acts = run->recovering ? run->producers_done
                                : self->purges_early && random_chance(run, EARLY_PURGE_PERCENT);
    if (self->in_flight || !acts) {
        return;
    }
    struct uuid id = restore_points_choose_topic(run, run->recovering);
    if (!uuid_is_zero(&id) && !held_topic_exists(image, &id)) { /* undelete.c purges held topics. */
        purge(self, &id, image_topic_by_id(image, &id) == NULL);
    }
}

static bool finished(struct actor *actor)
{
    return !CONTAINER_OF(actor, struct backup_purger, actor)->in_flight;
}

static void describe(UNUSED struct actor *actor, char *out, size_t size)
{
    snprintf(out, size, "a purge is in flight");
}

static void backup_purger_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct backup_purger, actor));
}

struct actor *backup_purger_new(struct simulation *run)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = backup_purger_free};
    struct backup_purger *self = mem_zalloc(sizeof *self);
    self->purges_early = random_chance(run, EARLY_RUNS_PERCENT);
    actor_init(&self->actor, &ops, run, "purger");
    return &self->actor;
}
