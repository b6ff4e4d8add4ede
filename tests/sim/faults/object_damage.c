#include "tests/sim/faults/object_damage.h"

#include <stdio.h>
#include <string.h>

#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/workloads/disaster.h"

enum { POLL_US = 500000, UPLOAD_PERCENT = 5, EPOCH_POSITION = 12, EPOCH_BYTES = 4 };
enum damage_kind { REMOVE, CUT, OVERWRITE, FLIP, KINDS };

static const char *const kind_names[KINDS] = {"deleted", "cut", "overwrote", "flipped"};
static const char *const suffixes[] = {".log", ".log", ".indexes", ".rsm-manifest"};

static void restore_reported_objects(void *ctx)
{
    struct simulation *run = ctx;
    struct object_damage *damage = &run->tiering->damage;
    for (int i = 0; i < damage->count; i++) {
        struct damaged_object *object = &damage->objects[i];
        if (!object->is_restored && remote_history_loss(run, object->key) == LOSS_REPORTED) {
            sim_note(run->sim, "restored %s", object->key);
            sim_store_put(run->sim, object->key, object->original.data, object->original.size);
            (void)remote_history_set_state(run, object->key, OBJECT_INTACT, NULL);
            object->is_restored = true;
            exemption_count(EXEMPT_REPORTED_OBJECT_LOSS);
            run->stats->tiering.restored_objects++;
        }
    }
    sim_at(run->sim, sim_now_us(run->sim) + POLL_US, restore_reported_objects, run);
}

/* Reads take a batch's leader epoch from the metadata. */
static bool is_leader_epoch(const struct bytes *log, size_t position)
{
    struct batch batch;
    size_t at = 0;
    while (batch_parse(log->data + at, log->size - at, &batch, NULL) == ERR_NONE &&
           at + batch.size <= position) {
        at += batch.size;
    }
    return position - at >= EPOCH_POSITION && position - at < EPOCH_POSITION + EPOCH_BYTES;
}

static void damage_segment(struct simulation *run, const char *manifest_key,
                           const struct server *uploader)
{
    struct object_damage *damage = &run->tiering->damage;
    if (damage->count == DAMAGED_OBJECTS_MAX) {
        return;
    }
    struct damaged_object *object = &damage->objects[damage->count];
    const char *suffix = suffixes[random_below(run, sizeof suffixes / sizeof *suffixes)];
    snprintf(object->key, sizeof object->key, "%.*s%s",
             (int)(strrchr(manifest_key, '.') - manifest_key), manifest_key, suffix);
    struct bytes *content = sim_store_peek(run->sim, object->key);
    if (content == NULL || content->size == 0) {
        return;
    }
    enum damage_kind kind = (enum damage_kind)random_below(run, KINDS);
    size_t at = (size_t)random_below(run, (int64_t)content->size);
    bool is_unused = strcmp(suffix, ".log") == 0 ? is_leader_epoch(content, at)
                                                 : strcmp(suffix, ".rsm-manifest") == 0;
    bool is_silent = (kind >= OVERWRITE && is_unused) || (kind == FLIP && !damage->reads_back);
    enum object_state state = is_silent ? OBJECT_SILENTLY_DAMAGED : OBJECT_DAMAGED;
    if (!remote_history_set_state(run, object->key, state, uploader)) {
        return;
    }
    bytes_append(&object->original, content->data, content->size);
    content->data[at] ^= (uint8_t)(1U << random_below(run, 8));
    if (kind == REMOVE) {
        sim_store_remove(run->sim, object->key);
    } else if (kind != FLIP) {
        sim_store_put(run->sim, object->key, content->data, kind == CUT ? at : content->size);
    }
    sim_note(run->sim, "%s %s at byte %zu", kind_names[kind], object->key, at);
    run->stats->tiering.damaged_objects++;
    if (damage->count++ == 0) {
        sim_at(run->sim, sim_now_us(run->sim) + POLL_US, restore_reported_objects, run);
    }
}

struct choice {
    struct simulation *run;
    int seen;
    const char *key;
};

static void consider_object(void *ctx, const char *key, struct bytes *content)
{
    struct choice *choice = ctx;
    if (content != NULL && !disaster_is_source_key(choice->run, key) &&
        strstr(key, ".rsm-manifest") != NULL && random_below(choice->run, ++choice->seen) == 0) {
        choice->key = key;
    }
}

void object_damage_inject(struct simulation *run)
{
    struct choice choice = {.run = run};
    sim_store_walk(run->sim, consider_object, &choice);
    if (choice.key != NULL) {
        damage_segment(run, choice.key, NULL);
    }
}

void object_damage_on_upload(struct simulation *run, const struct server *server, const char *key)
{
    if (run->tiering->store.has_begun && !run->recovering && strstr(key, ".rsm-manifest") != NULL &&
        random_chance(run, UPLOAD_PERCENT)) {
        damage_segment(run, key, server);
    }
}

bool object_damage_is_settled(struct simulation *run, char *why, size_t size)
{
    const struct object_damage *damage = &run->tiering->damage;
    for (int i = 0; i < damage->count; i++) {
        const struct damaged_object *object = &damage->objects[i];
        enum remote_loss loss = remote_history_loss(run, object->key);
        if (loss != LOSS_NONE) {
            snprintf(why, size, "the damaged object %s has not been %s", object->key,
                     loss == LOSS_REPAIRABLE ? "replaced" : "reported");
            return false;
        }
    }
    return true;
}

void object_damage_free(struct object_damage *damage)
{
    for (int i = 0; i < damage->count; i++) {
        bytes_free(&damage->objects[i].original);
    }
}
