#include "tests/broker/fetch_path_oracle.h"

#include "broker/replica/replica_internal.h"

#define FIELD(name)                                                                                \
    {                                                                                              \
#name, actual->name != full->name                                                          \
    }

static const char *compare_results(const struct fetch_result *actual,
                                   const struct fetch_result *full, bool is_readable)
{
    const struct {
        const char *name;
        bool differs;
    } fields[] = {FIELD(out.error_code), FIELD(out.high_watermark), FIELD(out.last_stable_offset),
                  FIELD(out.log_start_offset), FIELD(out.diverging_epoch.epoch),
                  FIELD(out.preferred_read_replica), FIELD(out.lowest_clean_offset),
                  FIELD(out.lowest_in_sync_clean_offset), FIELD(is_urgent), FIELD(max_delay_ms),
                  /* The last three matter only to a read. */
                  FIELD(limit_offset), FIELD(follower.repeated), FIELD(follower.throttled)};
    size_t count = sizeof fields / sizeof fields[0] - (is_readable ? 0 : 3);
    for (size_t i = 0; i < count; i++) {
        if (fields[i].differs) {
            return fields[i].name;
        }
    }
    return NULL;
}

/* Returns true if the leader knows all that the full path would have recorded. */
static bool has_recorded_offset(const struct request *request, const struct fetch_part *part)
{
    const struct follower *follower = followers_find(part->replica, fetch_replica_id(request));
    return follower != NULL && follower->end == part->requested.fetch_offset &&
           follower->log_start == part->requested.log_start_offset &&
           follower->clean_offset == part->requested.clean_offset &&
           follower->needs_copy == part->requested.needs_copy;
}

static const char *compare_parts(const struct request *request, const struct fetch_part *actual,
                                 const struct fetch_part *full, bool is_readable)
{
    bool was_steady = actual->result == NULL || (actual->result->out.error_code == KAFKA_NONE &&
                                                 actual->result->follower.is_steady);
    if (list_empty(&actual->watch.node) != list_empty(&full->watch.node) ||
        (!list_empty(&full->watch.node) && actual->replica != full->replica)) {
        return "the replica";
    }
    if (!uuid_equal(&actual->topic_id, &full->topic_id)) {
        return "the topic id";
    }
    if (actual->needs_recheck != full->needs_recheck ||
        list_empty(&actual->outside_isr) != list_empty(&full->outside_isr)) {
        return "the next check";
    }
    if (was_steady && !has_recorded_offset(request, actual)) {
        return "the follower's state";
    }
    if (actual->result == NULL) {
        return fetch_part_changed(full) || full->result->is_urgent ? "the need for an entry" : NULL;
    }
    return compare_results(actual->result, full->result, is_readable);
}

/* Returns a copy that belongs to `set`, is in none of the real set's lists, and has no lookup. */
static struct fetch_part *copy_part(const struct fetch_part *part, struct fetch_set *set)
{
    struct fetch_part *copy = mem_alloc(sizeof *part + part->key_size);
    memcpy(copy, part, sizeof *part + part->key_size);
    copy->set = set;
    copy->lookup_generation = 0;
    copy->is_probe_recorded = false;
    copy->result = NULL;
    list_init(&copy->due);
    list_init(&copy->held);
    list_init(&copy->touched);
    list_init(&copy->outside_isr);
    list_init(&copy->watch.node);
    if (!list_empty(&part->outside_isr)) {
        list_push(&set->outside_isr, &copy->outside_isr);
    }
    fetch_part_reset_result(copy, false);
    copy->result->follower.recorded = true;
    return copy;
}

struct fetch_comparison fetch_compare_paths(struct fetch_checker *checker, struct fetch_part *part)
{
    struct fetch_comparison result = {.kept_replica =
                                          part->lookup_generation == part->set->lookup_generation};
    bool may_be_short = result.kept_replica || part->is_probe_recorded;
    result.is_readable = __real_fetch_check_partition(checker, part);
    if (!may_be_short || (part->result != NULL && part->result->is_unknown)) {
        return result;
    }
    struct fetch_set set;
    fetch_set_init(&set, part->set->by_id);
    set.session = part->set->session;
    set.is_pipelined = part->set->is_pipelined;
    struct fetch_part *copy = copy_part(part, &set);
    struct fetch_checker fresh = fetch_checker_new(checker->request, &set);
    result.difference = __real_fetch_check_partition(&fresh, copy) != result.is_readable
                            ? "whether there are records to read"
                            : compare_parts(checker->request, part, copy, result.is_readable);
    replica_watch_cancel(&copy->watch);
    mem_free(copy->result);
    mem_free(copy);
    return result;
}
