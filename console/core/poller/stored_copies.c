#include "console/core/poller/stored_copies.h"

#include "common/wire/backup.h"
#include "common/wire/kafka_error.h"
#include "console/base/time_format.h"

struct stored_copies *stored_copies_new(const struct model *m, struct arena *arena)
{
    struct stored_copies *c = arena_alloc(arena, sizeof *c);
    c->arena = arena;
    c->items = arena_array(arena, (size_t)MAX(model_count(m).offline, 1), sizeof *c->items);
    wire_defaults(&wire_describe_backup_request, &c->request);
    c->request.section = BACKUP_CLUSTERS;
    c->request.cluster_id = wire_str("");
    return c;
}

void stored_copies_add(struct stored_copies *c, const struct model_partition *p)
{
    ASSERT(model_partition_fault(p) == MODEL_OFFLINE);
    c->items[c->count++] = (struct stored_copy){arena_strdup(c->arena, p->topic->name),
                                                p->topic->id, .partition = p->partition};
}

static void read_clusters(struct stored_copies *c, const struct describe_backup_response *page)
{
    const struct describe_backup_response_cluster *own =
        ARRAY_FIND(one, page->clusters.items, page->clusters.count, one->is_own);
    c->request.cursor = page->next_cursor;
    if (own != NULL) {
        c->request.cluster_id = wire_str(wire_str_dup(c->arena, own->cluster_id));
        c->request.section = BACKUP_PARTITIONS;
        /* A leader loads the newest point, but the default can be the one before a loss. */
        c->request.at_ms = INT64_MAX;
    } else if (page->error_code != KAFKA_NONE || page->next_cursor < 0) {
        c->read_count = c->count;
    }
}

/* In this section, a cursor is a partition number. */
static void read_partitions(struct stored_copies *c, const struct describe_backup_response *page)
{
    for (; c->read_count < c->count; c->read_count++) {
        struct stored_copy *copy = &c->items[c->read_count];
        if (!uuid_equal(&copy->topic_id, &c->request.topic_id) ||
            (page->next_cursor > c->request.cursor && copy->partition >= page->next_cursor)) {
            return;
        }
        const struct describe_backup_response_partition *from = ARRAY_FIND(
            p, page->partitions.items, page->partitions.count, p->partition == copy->partition);
        if (from != NULL) {
            copy->end_offset = MAX(from->end_offset, 0);
            copy->max_timestamp_ms = from->max_timestamp_ms;
            copy->leader_epoch = from->leader_epoch;
            copy->last_epoch = from->last_epoch;
            copy->has_problem = from->problem_count > 0;
        }
    }
}

bool stored_copies_advance(struct stored_copies *c, const struct describe_backup_response *page)
{
    /* A broker without an object store answers INVALID_REQUEST. */
    if (page->error_code != KAFKA_NONE && page->error_code != KAFKA_RESOURCE_NOT_FOUND &&
        page->error_code != KAFKA_INVALID_REQUEST) {
        return ERR_FAIL(&c->error, false, "%s",
                        text_or(wire_str_dup(c->arena, page->error_message),
                                kafka_error_name(page->error_code)));
    }
    (c->request.section == BACKUP_CLUSTERS ? read_clusters : read_partitions)(c, page);
    if (c->request.section == BACKUP_PARTITIONS && c->read_count < c->count) {
        c->request.topic_id = c->items[c->read_count].topic_id;
        c->request.cursor = c->items[c->read_count].partition;
    }
    return c->read_count < c->count;
}

DEFINE_ORDER(compare_copies, struct stored_copy, strcmp(a->topic, b->topic),
             COMPARE(a->partition, b->partition))

const struct stored_copy *stored_copies_find(const struct stored_copies *c, const char *topic,
                                             int32_t partition)
{
    struct stored_copy key = {topic, .partition = partition};
    return ARRAY_SEARCH(&key, c->items, c->count, compare_copies);
}

char *stored_copies_format(const struct stored_copy *copy, char out[TEXT_MAX])
{
    text_add(out, "up to offset %lld", (long long)copy->end_offset - 1);
    if (copy->max_timestamp_ms > 0) {
        text_add(out, " (%s)", time_format_local(copy->max_timestamp_ms, TEXT_BUFFER));
    }
    text_add(out, "%s", copy->has_problem ? ", but with missing or damaged objects" : "");
    return out;
}
