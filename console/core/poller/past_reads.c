#include "console/core/poller/past_reads.h"

#include "console/core/poller/extension.h"

enum {
    OVERVIEW_EVERY_MS = 4000,
    DETAILS_EVERY_MS = 15000,
    UNOFFERED_EVERY_MS = 60000,
    READ_BYTES_PER_MS = 500, /* A large cluster is read less often. */
};

static void end_read(const struct poll *p, struct past_read *read, int64_t every_ms)
{
    if (read->merge == nullptr) {
        return;
    }
    struct cluster_past *result = past_merge_finish(read->merge, p->draft);
    read->merge = nullptr;
    if (result != nullptr) {
        past_unref(read->result);
        read->result = result;
    }
    read->pause_ms = read->result != nullptr ? MAX(every_ms, read->bytes / READ_BYTES_PER_MS)
                                             : UNOFFERED_EVERY_MS;
}

static bool is_new_name(const char *name, const char *current)
{
    return name != nullptr && (current == nullptr || !str_equal(name, current));
}

bool past_reads_lacks_details(const struct poll *p, const struct poll_scope *scope)
{
    if (p->past == nullptr || p->past->overview.result == nullptr) {
        return false;
    }
    return is_new_name(scope->past_topic, p->scope.past_topic) ||
           is_new_name(scope->past_group, p->scope.past_group);
}

static void attach(struct cluster_past **to, struct cluster_past *past)
{
    past_unref(*to);
    *to = past_ref(past);
}

void past_reads_publish(struct poll *p)
{
    if (p->past != nullptr) {
        end_read(p, &p->past->overview, OVERVIEW_EVERY_MS);
        end_read(p, &p->past->details, DETAILS_EVERY_MS);
        attach(&p->draft->past, p->past->overview.result);
        attach(&p->draft->past_details, p->past->details.result);
    }
}

static void free_read(struct past_read *read)
{
    past_merge_free(read->merge);
    past_unref(read->result);
    arena_free(&read->arena);
}

void past_reads_free(struct poll *p)
{
    if (p->past != nullptr) {
        free_read(&p->past->overview);
        free_read(&p->past->details);
        MEM_FREE_AND_NULL(p->past);
    }
}
