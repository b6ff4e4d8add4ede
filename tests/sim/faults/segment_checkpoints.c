#include "tests/sim/faults/segment_checkpoints.h"

#include "broker/log/format/segment_file.h"

enum { COPIES_MAX = 512, REPLACE_PERCENT = 40 };

struct checkpoint_copy {
    char *name; /* "/TOPIC-PARTITION/N", without a suffix */
    int32_t server_id;
    struct bytes content;
};

struct checkpoint_copies {
    struct checkpoint_copy items[COPIES_MAX];
    size_t count;
};

struct segment_paths {
    char **items; /* without a suffix */
    size_t count;
    size_t capacity;
};

/* Returns a copy of the path without the suffix, or NULL if it has another. */
static char *strip_suffix(const char *path, const char *suffix)
{
    if (!segment_name_parse(strrchr(path, '/') + 1, suffix, &(int64_t){0})) {
        return NULL;
    }
    char *stem = mem_strdup(path);
    stem[strlen(path) - strlen(suffix)] = '\0';
    return stem;
}

static const char *name_in_log_dir(const char *path)
{
    return memrchr(path, '/', (size_t)(strrchr(path, '/') - path));
}

static void keep_copy(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    const struct server *server = ctx;
    struct checkpoint_copies *copies = server->simulation->checkpoint_copies;
    AUTO_FREE char *stem = strip_suffix(path, SEGMENT_CHECKPOINT_SUFFIX);
    if (stem == NULL || size == 0) {
        return;
    }
    size_t at = copies->count < COPIES_MAX ? copies->count++
                                           : (size_t)random_below(server->simulation, COPIES_MAX);
    struct checkpoint_copy *copy = &copies->items[at];
    mem_free(copy->name);
    copy->name = mem_strdup(name_in_log_dir(stem));
    copy->server_id = server->id;
    copy->content.size = 0;
    bytes_append(&copy->content, data, size);
}

static void list_segment(void *ctx, const char *path, UNUSED const uint8_t *data,
                         UNUSED size_t size)
{
    struct segment_paths *paths = ctx;
    char *stem = strip_suffix(path, ".log");
    if (stem != NULL) {
        *MEM_PUSH(paths->items, paths->count, paths->capacity) = stem;
    }
}

static void replace_checkpoint(struct server *server, const char *stem)
{
    struct simulation *run = server->simulation;
    const struct checkpoint_copy *chosen = NULL;
    int seen = 0;
    FOR_EACH_ITEM(copy, *run->checkpoint_copies) {
        if (strcmp(copy->name, name_in_log_dir(stem)) == 0 && random_below(run, ++seen) == 0) {
            chosen = copy;
        }
    }
    if (chosen != NULL && random_chance(run, REPLACE_PERCENT)) {
        LOCAL_BYTES(path);
        bytes_printf(&path, "%s" SEGMENT_CHECKPOINT_SUFFIX, stem);
        sim_disk_put(server->node, (char *)path.data, chosen->content.data, chosen->content.size);
        sim_note(run->sim, "server %d: replaced %s with a copy from server %d", server->id,
                 (char *)path.data, chosen->server_id);
        server->has_replaced_checkpoints = true;
        count_fault(run, FAULT_DERIVED_FILE);
    }
}

void faults_replace_segment_checkpoints(struct server *server)
{
    struct simulation *run = server->simulation;
    struct segment_paths paths = {0};
    if (run->checkpoint_copies == NULL) {
        run->checkpoint_copies = mem_zalloc(sizeof *run->checkpoint_copies);
    }
    for (int i = 0; i < run->server_count; i++) {
        sim_disk_walk(run->servers[i].node, "/data", keep_copy, &run->servers[i]);
    }
    sim_disk_walk(server->node, "/data", list_segment, &paths);
    FOR_EACH_ITEM(stem, paths) {
        replace_checkpoint(server, *stem);
        mem_free(*stem);
    }
    mem_free(paths.items);
}

void faults_free_segment_checkpoints(struct simulation *run)
{
    if (run->checkpoint_copies != NULL) {
        FOR_EACH_MUTABLE(copy, run->checkpoint_copies->items, run->checkpoint_copies->count) {
            mem_free(copy->name);
            bytes_free(&copy->content);
        }
        mem_free(run->checkpoint_copies);
    }
}
