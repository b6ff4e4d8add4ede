/* A false alarm is possible if a broker's confirmation of a purge commits only after its disks
 * were restored, because the restored copy is then searched.
 *
 * Invariants:
 * - A broker that confirms a purge has no record of the topic in any file, even after a power
 *   failure. A finished purge leaves none in the object store. A broker that is restored from an
 *   older copy erases the records again, or has the purge wait for the damaged journal that has
 *   them. A purge finishes unless it needs an operator, or names the upload of a dead broker. */
#include "tests/sim/checkers/erasure.h"

#include <string.h>

#include "broker/metadata/held_topics.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/stored_values.h"
#include "tests/sim/env/sim_object_store.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/remote_segments.h"

struct search {
    struct simulation *run;
    const char *marker;
    const char *place;
    char found_path[256]; /* Set by find_file(). */
};

static bool has_marker(const struct search *search, const uint8_t *data, size_t size)
{
    return size > 0 && memmem(data, size, search->marker, strlen(search->marker)) != NULL;
}

/* The broker had no such record when it confirmed the purge, so a restored copy has brought it.
 * The broker must erase it, or have the purge wait for it again. */
static void find_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct search *search = ctx;
    if (has_marker(search, data, size)) {
        snprintf(search->found_path, sizeof search->found_path, "%s", path);
    }
}

static void search_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    const struct search *search = ctx;
    if (has_marker(search, data, size)) {
        report_violation(&search->run->status,
                         "erasure: the purge is confirmed, but %s has a record %s in %s",
                         search->place, search->marker, path);
    }
}

static void search_object(void *ctx, const char *key, struct bytes *content)
{
    if (content != NULL) {
        search_file(ctx, key, content->data, content->size);
    }
}

static bool read_purge(const struct image *image, const struct uuid *id, struct arena *arena,
                       struct stored_topic_purge *purge)
{
    return stored_row_read(stored_table_find(image, STORED_TOPIC_PURGES, UUID_TEXT(id)), arena,
                           purge);
}

/* A lost directory's disk has been taken out of the broker. */
static const char *root_of(const struct server *server)
{
    return server->disk.has_lost_dir ? SERVER_METADATA_DIR : "/data";
}

void erasure_check_broker(const struct server *server, const struct uuid *id,
                          struct erasure_check *check)
{
    LOCAL_ARENA(arena);
    struct simulation *run = server->simulation;
    const struct image *image = checker_committed_image(run->checker);
    struct stored_topic_purge purge;
    bool is_purged = read_purge(image, id, &arena, &purge);
    uint64_t bit = UINT64_C(1) << (server - run->servers);
    bool is_registered = image_broker(image, server->id) != NULL;
    bool is_awaited =
        is_registered && (!is_purged || ARRAY_ANY(one, purge.pending.items, purge.pending.count,
                                                  one->id == server->id));
    if (is_registered && !is_awaited && (check->awaited_brokers & bit) != 0) {
        struct search search = {.run = run, .marker = check->marker};
        check->confirmed_brokers |= bit;
        search.place = arena_printf(&arena, "broker %d", (int)server->id);
        sim_disk_walk(server->node, root_of(server), search_file, &search);
        search.place = arena_printf(&arena, "after a power failure %s", search.place);
        sim_disk_walk_durable(server->node, root_of(server), search_file, &search);
    }
    check->awaited_brokers = (check->awaited_brokers & ~bit) | (is_awaited ? bit : 0);
}

void erasure_check_step(struct simulation *run, const struct uuid *id, struct erasure_check *check)
{
    LOCAL_ARENA(arena);
    struct stored_topic_purge purge;
    struct search search = {.run = run, .marker = check->marker, .place = "the object store"};
    if (read_purge(checker_committed_image(run->checker), id, &arena, &purge) &&
        purge.finished_offset > 0 && !check->is_finished) {
        check->is_finished = true;
        run->stats->confirmed_purges++;
        sim_store_walk(run->sim, search_object, &search);
    }
    FOR_EACH(server, run->servers, run->broker_count) {
        erasure_check_broker(server, id, check);
    }
}

const char *erasure_check_pending(struct simulation *run, const struct uuid *id,
                                  const struct erasure_check *check)
{
    static char text[600];
    LOCAL_ARENA(arena);
    struct stored_topic_purge purge = {0};
    (void)read_purge(checker_committed_image(run->checker), id, &arena, &purge);
    /* The row has room for the reasons of only the first brokers. */
    enum { EXPLAINED_BROKERS_MAX = 4 };
    FOR_EACH_ITEM(one, purge.pending) {
        const char *remains = wire_str_dup(&arena, one->remains);
        if (remains[0] == '\0' && one - purge.pending.items >= EXPLAINED_BROKERS_MAX) {
            continue;
        }
        const struct server *server = &run->servers[one->id - 1];
        if (!server_is_absent(server) && strstr(remains, "may have the records") == NULL &&
            !(server->disk.has_lost_dir && strstr(remains, "is offline") != NULL) &&
            !exempt(EXEMPT_UPLOAD_OF_DEAD_BROKER,
                    strstr(remains, "may still be uploading") != NULL &&
                        remote_history_has_dead_upload(run, id))) {
            snprintf(text, sizeof text, "broker %d has not finished a purge: %s", (int)one->id,
                     remains);
            return text;
        }
    }
    uint64_t brokers = check->confirmed_brokers & ~check->awaited_brokers;
    for (int i = 0; i < run->broker_count; i++) {
        const struct server *server = &run->servers[i];
        struct search search = {.run = run, .marker = check->marker};
        if ((brokers & UINT64_C(1) << i) != 0 && !server_is_absent(server)) {
            sim_disk_walk(server->node, root_of(server), find_file, &search);
        }
        if (search.found_path[0] != '\0') {
            snprintf(text, sizeof text, "broker %d still has a purged record %s in %s",
                     (int)server->id, check->marker, search.found_path);
            return text;
        }
    }
    return NULL;
}
