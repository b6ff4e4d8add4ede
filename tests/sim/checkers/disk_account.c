/* Invariants:
 * - No log directory begins to refuse writes while its disk has reclaimable data. Finally, the
 *   live, set-aside and free bytes of each account match the disk, and nothing is promised. */
#include "tests/sim/checkers/disk_account.h"

#include "broker/log/dir/dir_account.h"
#include "broker/log/log_internal.h"
#include "broker/server/server_internal.h"

/* Small files change the free space between two measurements. */
enum { FREE_TOLERANCE_BYTES = 16 << 10 };

static bool is_running_broker(const struct server *server)
{
    return server->is_broker && server->broker != NULL && server->broker->phase == BROKER_RUNNING;
}

static bool has_reclaimable(const struct log_dir *dir)
{
    FOR_EACH_SET_ASIDE(item, dir) {
        if (item->state == SET_ASIDE_RECLAIMABLE && !set_aside_is_in_use(dir, item)) {
            return true;
        }
    }
    return dir->space.deleted_bytes > dir->space.removed_bytes;
}

void disk_account_check_refusals(struct server *server)
{
    struct account_state *state = &server->account;
    if (!is_running_broker(server)) {
        state->protected_dirs = 0;
        return;
    }
    const struct broker *broker = server->broker;
    /* A simulated node's volumes share their space. */
    if (!ARRAY_ANY(dir, broker->dirs, broker->dir_count,
                   !log_dir_failed(*dir) && has_reclaimable(*dir))) {
        state->protected_dirs = 0;
        return;
    }
    for (int i = 0; i < broker->dir_count; i++) {
        if (!broker->dirs[i]->space.full) {
            state->protected_dirs |= 1U << i;
        } else if (log_dir_full(broker->dirs[i]) && (state->protected_dirs & 1U << i)) {
            report_violation(&server->simulation->status,
                             "server %d refuses writes to %s while it has reclaimable data",
                             server->id, log_dir_path(broker->dirs[i]));
        }
    }
}

struct file_sizes {
    int64_t live_bytes;
    int64_t unused_bytes; /* set aside or deleted */
};

static bool has_suffix(const char *path, const char *suffix)
{
    return strlen(path) >= strlen(suffix) &&
           strcmp(path + strlen(path) - strlen(suffix), suffix) == 0;
}

static void add_segment(void *bytes, const char *path, UNUSED const uint8_t *data, size_t size)
{
    *(int64_t *)bytes += has_suffix(path, ".log") ? (int64_t)size : 0;
}

void disk_account_check_held(const struct server *server)
{
    for (int i = 0; is_running_broker(server) && i < server->broker->dir_count; i++) {
        struct log_dir *dir = server->broker->dirs[i];
        int64_t held_bytes = 0;
        FOR_EACH_SET_ASIDE(item, dir) {
            if (item->kind == SET_ASIDE_HELD && item->content.file_count > 0 &&
                sim_disk_exists(server->node, item->path)) {
                sim_disk_walk(server->node, item->path, add_segment, &held_bytes);
            }
        }
        struct disk_account account = dir_account_of(dir);
        if (account.set_aside_bytes + account.reclaimable_bytes < held_bytes) {
            report_violation(&server->simulation->status,
                             "the account of server %d lacks some of the %" PRId64
                             " held bytes in %s",
                             server->id, held_bytes, log_dir_path(dir));
        }
    }
}

/* Classifies a file by its name alone. */
static void add_file(void *ctx, const char *path, UNUSED const uint8_t *data, size_t size)
{
    struct file_sizes *sizes = ctx;
    bool is_deleted = strstr(path, "-delete/") != NULL;
    bool is_held = is_deleted && strstr(path, ".held") != NULL;
    bool is_kept_file = strstr(path, ".discarded") != NULL || strstr(path, ".skipped") != NULL ||
                        has_suffix(path, ".unreplayed");
    if (is_held || strstr(path, "-stray/") != NULL || has_suffix(path, ".log.deleted") ||
        (is_deleted ? has_suffix(path, ".log") : is_kept_file)) {
        sizes->unused_bytes += (int64_t)size;
    } else if (has_suffix(path, ".log") && strstr(path, "__cluster_metadata") == NULL) {
        sizes->live_bytes += (int64_t)size;
    }
}

static bool matches_disk(const struct server *server, struct log_dir *checked,
                         struct err_text *text)
{
    struct file_sizes files = {0};
    struct disk_account account = dir_account_of(checked);
    FOR_EACH(dir, server->broker->dirs, server->broker->all_dir_count) {
        if (!log_dir_failed(*dir) && (*dir)->set_aside.volume_id == checked->set_aside.volume_id) {
            sim_disk_walk(server->node, log_dir_path(*dir), add_file, &files);
        }
    }
    /* A directory that refuses writes reports none of its reserved space as free. */
    int64_t used_bytes = sim_disk_used(server->node);
    if (log_dir_full(checked) &&
        account.total_bytes - used_bytes <
            log_reserved_bytes(account.total_bytes) + FREE_TOLERANCE_BYTES) {
        used_bytes = account.total_bytes;
    }
    const struct {
        const char *name;
        int64_t counted, actual, tolerance;
    } parts[] = {
        {"live", account.live_bytes, files.live_bytes, 0},
        {"set-aside and reclaimable", account.set_aside_bytes + account.reclaimable_bytes,
         files.unused_bytes, 0},
        {"promised", account.promised_bytes, 0, 0},
        {"used", account.total_bytes - account.free_bytes, used_bytes, FREE_TOLERANCE_BYTES}};
    for (size_t i = 0; i < ARRAY_LENGTH(parts); i++) {
        if (llabs(parts[i].counted - parts[i].actual) > parts[i].tolerance) {
            return ERR_FAIL(text, false,
                            "the account of server %d has %" PRId64 " %s bytes instead of %" PRId64,
                            server->id, parts[i].counted, parts[i].name, parts[i].actual);
        }
    }
    return true;
}

bool disk_accounts_match(struct simulation *run, struct err_text *text)
{
    bool all_match = true;
    FOR_EACH_MUTABLE(server, run->servers, run->server_count) {
        if (is_running_broker(server) &&
            server->account.matched_incarnation != server->incarnation) {
            bool matches = ARRAY_ALL(dir, server->broker->dirs, server->broker->all_dir_count,
                                     log_dir_failed(*dir) || matches_disk(server, *dir, text));
            server->account.matched_incarnation = matches ? server->incarnation : 0;
            all_match &= matches;
        }
    }
    return all_match;
}
