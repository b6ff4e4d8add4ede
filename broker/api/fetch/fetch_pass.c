/* The count of bytes only decides when to read. If the last pass finds too little, for example
 * after a truncation, the request continues to wait. A partition whose records are remote, or in
 * several segments, is not counted but starts the last pass at once, as in Kafka. With the
 * default min_bytes of 1, any record ends the wait, so each pass reads at once. */
#include "broker/api/fetch/fetch_pass.h"

#include "broker/api/fetch/fetch_check.h"
#include "broker/api/fetch/fetch_session.h"
#include "common/base/cpu_cache.h"
#include "common/wire/kafka_error.h"

/* Returns the size limit of the Fetch response: the request's max_bytes, capped by the broker's
 * fetch.max.bytes and the client's quota. The limit is at least 1, so that an empty response never
 * counts as full. */
static int64_t byte_limit(const struct fetch_pass *pass)
{
    int64_t wanted = ((const struct fetch_request *)pass->poll->request->body)->max_bytes;
    int64_t limit = pass->poll->request->api->fetch_max_bytes;
    wanted = wanted < pass->quota_bytes ? wanted : pass->quota_bytes;
    return wanted < 1 ? 1 : wanted < limit ? wanted : limit;
}

bool fetch_pass_has_enough(const struct fetch_pass *pass)
{
    const struct fetch_request *body = pass->poll->request->body;
    int64_t limit = byte_limit(pass);
    return pass->reader.is_behind ||
           pass->reader.counted_bytes >= (body->min_bytes < limit ? body->min_bytes : limit);
}

/* Returns the number of bytes that can still be added to the response. */
static int64_t remaining_bytes(const struct fetch_pass *pass)
{
    if (pass->poll->late && fetch_pass_has_enough(pass)) {
        return 0; /* max_wait_ms has expired, so skip the remaining disk reads. */
    }
    return byte_limit(pass) - pass->reader.bytes;
}

/* Decides what happens next to the partition that was just visited. It is held unless it is idle.
 * With records or an error, it is also queued for the response. */
static void requeue_current(struct fetch_pass *pass, bool is_readable)
{
    struct fetch_part *part = pass->current;
    struct fetch_result *result = part->result;
    pass->current = NULL;
    pass->unknown_count += result->is_unknown;
    if (pass->kind != PASS_COUNT_CHANGED && !result->has_entry && fetch_part_changed(part)) {
        result->has_entry = true;
        pass->entries_left--;
    }
    pass->is_urgent |= result->is_urgent || pass->entries_left == 0;
    if (is_readable || part->needs_recheck) {
        fetch_part_hold(part);
    } else {
        fetch_part_release(part);
    }
    /* An error recurs, so it could otherwise use up the entries of every response. */
    if (result->range.size > 0 || result->out.error_code != KAFKA_NONE) {
        list_remove(&part->due);
        list_push(&pass->served, &part->due);
    }
}

static void on_read(struct fetch_reader *reader)
{
    struct fetch_pass *pass = CONTAINER_OF(reader, struct fetch_pass, reader);
    requeue_current(pass, true);
    long_poll_resume(pass->poll);
}

/* Returns false if on_read() will continue the pass. */
static bool read_or_count(struct fetch_pass *pass, struct fetch_part *part, int64_t room_bytes)
{
    int64_t left = remaining_bytes(pass);
    if (pass->quota_bytes == 0 || room_bytes <= 0 || (left <= 0 && pass->reader.bytes > 0)) {
        return true;
    }
    return pass->kind == PASS_COUNT_CHANGED
               ? fetch_reader_count(&pass->reader, part, MIN(left, room_bytes))
               : fetch_reader_read(&pass->reader, part, MIN(left, room_bytes));
}

/* Checks and reads one partition. Returns false if on_read() will continue the pass. */
static bool visit_partition(struct fetch_pass *pass, struct fetch_checker *checker,
                            struct fetch_part *part)
{
    struct fetch_set *set = pass->set;
    if (fetch_progress_is_paused(&part->progress)) {
        return true;
    }
    int64_t window_bytes =
        fetch_progress_room_bytes(&part->progress, &set->window) - pass->reader.bytes;
    /* Every acknowledgement starts a pass, which must not check all the backlog of a follower. */
    if (part->awaits_window && window_bytes <= 0) {
        fetch_part_hold(part);
        return true;
    }
    fetch_sessions_count_check(pass->poll->request->api->fetch_sessions);
    bool is_readable = fetch_check_partition(checker, part);
    part->awaits_window = set->is_pipelined && is_readable && window_bytes <= 0 && !part->changed;
    if (part->result == NULL) {
        ASSERT(!is_readable && !part->needs_recheck);
        fetch_part_release(part);
        return true;
    }
    pass->current = part;
    if (part->result->max_delay_ms > 0) {
        long_poll_shorten(pass->poll, part->result->max_delay_ms);
    }
    if (is_readable && !read_or_count(pass, part, window_bytes)) {
        return false;
    }
    requeue_current(pass, is_readable);
    return true;
}

void fetch_pass_init(struct fetch_pass *pass, struct long_poll *poll, struct fetch_set *set,
                     int32_t quota_bytes, int64_t max_entries)
{
    ASSERT(quota_bytes >= 0 && max_entries > 0);
    pass->poll = poll;
    pass->set = set;
    pass->quota_bytes = quota_bytes;
    pass->entries_left = max_entries;
    list_init(&pass->todo);
    list_init(&pass->served);
    fetch_reader_init(&pass->reader, poll->request, on_read);
}

/* A delayed fetch usually responds after its next pass, and then visits each checked partition. */
static void load_checked_partitions(struct fetch_pass *pass)
{
    enum { PARTS_MAX = 16 };
    int count = 0;
    LIST_FOREACH_ENTRY(part, &pass->set->touched, struct fetch_part, touched) {
        cpu_cache_load(part, sizeof *part);
        cpu_cache_load(part->result, sizeof *part->result);
        if (++count == PARTS_MAX) {
            break;
        }
    }
}

void fetch_pass_begin(struct fetch_pass *pass, enum fetch_pass_kind kind)
{
    ASSERT(list_empty(&pass->todo) && list_empty(&pass->served));
    ASSERT(kind != PASS_READ_CHANGED || pass->reader.counted_bytes == 0);
    pass->kind = kind;
    if (kind != PASS_COUNT_CHANGED) {
        load_checked_partitions(pass);
        fetch_set_prefetch(pass->set, offsetof(struct fetch_part, result));
    }
    if (kind == PASS_READ_ALL) {
        if (!list_empty(&pass->set->held)) {
            fetch_set_queue_held(pass->set);
            fetch_set_sort_due(pass->set);
        }
        fetch_reader_reset(&pass->reader);
        pass->unknown_count = 0;
    }
    list_splice(&pass->todo, &pass->set->due);
}

bool fetch_pass_continue(struct fetch_pass *pass)
{
    ASSERT(pass->current == NULL);
    struct long_poll *poll = pass->poll;
    struct fetch_checker checker = fetch_checker_new(poll->request, pass->set);
    int checks = 0;
    /* Each slice of a metadata change queues partitions, and a follower's pass must outpace it. */
    int64_t min_checks =
        pass->set->pulse != NULL ? replicas_fetch_slice(poll->request->api->replicas) : 0;
    while (!list_empty(&pass->todo)) {
        if (pass->entries_left == 0) { /* The next request checks the remaining partitions. */
            list_splice(&pass->set->due, &pass->todo);
            break;
        }
        if (++checks > min_checks && long_poll_yields(poll, checks)) {
            return false;
        }
        if (!visit_partition(pass, &checker,
                             CONTAINER_OF(list_pop(&pass->todo), struct fetch_part, due))) {
            return false;
        }
    }
    return true;
}

void fetch_pass_drop_records(struct fetch_pass *pass)
{
    LIST_DRAIN(part, &pass->served, struct fetch_part, due) {
        fetch_part_drop_records(part);
        if (part->changed) {
            fetch_part_queue(part);
        }
    }
    fetch_reader_forget_records(&pass->reader);
}

void fetch_pass_stop(struct fetch_pass *pass, bool has_responded)
{
    struct fetch_set *set = pass->set;
    if (pass->current != NULL && list_empty(&pass->current->due)) {
        list_push(&pass->todo, &pass->current->due);
    }
    LIST_FOREACH_ENTRY(part, &pass->served, struct fetch_part, due) {
        fetch_part_release(part);
    }
    fetch_set_queue_held(set);
    list_splice(&pass->todo, &set->due);
    list_splice(&set->due, &pass->todo);
    list_splice(&set->due, &pass->served);
    fetch_set_drop_results(set, has_responded);
    fetch_reader_reset(&pass->reader);
}
