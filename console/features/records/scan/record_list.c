#include "console/features/records/scan/record_list.h"

#include "console/base/sentinels.h"

struct record_list *record_list_new(struct query *query)
{
    return MEM_NEW(struct record_list, .refs = 1, .query = *query, .needs_scan = true);
}

void record_list_unref(struct record_list *list)
{
    if (list != NULL && --list->refs == 0) {
        record_list_drop_oldest(list, list->count);
        query_free(&list->query);
        mem_free(list->items);
        mem_free(list);
    }
}

static void end_transaction(struct record_list *list, const struct message *marker)
{
    for (size_t i = list->count; i-- > 0 && list->items[i].topic == list->query.topic;) {
        struct message *m = list->items[i].message;
        if (m->partition == marker->partition && m->producer_id == marker->producer_id &&
            m->status == MESSAGE_UNCOMMITTED) {
            m->status = marker->status;
        }
    }
}

void record_list_add(struct record_list *list, const struct message *m)
{
    if (m->is_marker) {
        end_transaction(list, m);
        if (query_is_search(&list->query) || !query_covers_time(&list->query, m->timestamp_ms)) {
            return;
        }
    }
    struct record_list_item *at = MEM_PUSH(list->items, list->count, list->capacity);
    for (; at > list->items && at[-1].topic == list->query.topic &&
           at[-1].message->partition != m->partition;
         at--) {
        const struct message *before = at[-1].message;
        if (before->timestamp_ms == m->timestamp_ms ? before->partition < m->partition
                                                    : before->timestamp_ms < m->timestamp_ms) {
            break;
        }
        *at = at[-1];
    }
    *at = (struct record_list_item){list->added++, message_copy(m), .topic = list->query.topic};
    if (record_census_applies(&list->query)) {
        at->shape = record_census_classify(m);
        record_census_add(&list->census, at->shape);
    }
    list->bytes += message_bytes(m);
}

static void keep_first(char first[TEXT_MAX], const char *topic, const char *text)
{
    if (first[0] == '\0' && text[0] != '\0') {
        text_format(first, "%s: %s", topic, text);
    }
}

void record_list_report(struct record_list *list, const struct scan_report *report)
{
    struct scan_report *sum = &list->report;
    if (list->topic_count == 0) {
        *sum = *report;
        return;
    }
    if (list->needs_scan || sum->finished) { /* That scan has been counted or replaced. */
        return;
    }
    *sum = list->earlier;
    sum->counts.bytes += report->counts.bytes;
    sum->counts.records += report->counts.records;
    sum->counts.matches += report->counts.matches;
    sum->counts.aborted += report->counts.aborted;
    sum->counts.uncommitted += report->counts.uncommitted;
    sum->incomplete |= report->incomplete;
    sum->partitions += report->partitions;
    sum->partitions_read += report->partitions_read;
    sum->offsets_total = model_sum(sum->offsets_total, report->offsets_total);
    sum->offsets_read = model_sum(sum->offsets_read, report->offsets_read);
    sum->first_offset = MAX(sum->first_offset, report->first_offset);
    sum->problem_count += report->problem_count;
    keep_first(sum->problem, list->query.topic, report->problem);
    for (int kind = 0; kind < SCAN_WARNING_COUNT; kind++) {
        keep_first(sum->warnings[kind], list->query.topic, report->warnings[kind]);
    }
    list->finished_count += report->finished;
    sum->finished = sum->caught_up = list->finished_count == list->topic_count;
    if (report->finished && !sum->finished) {
        list->earlier = *sum;
        list->query.topic = list->topics[list->finished_count];
        list->needs_scan = true;
    }
}

bool record_list_is_full(const struct record_list *list)
{
    return list->count >= RECORD_LIST_MAX_RECORDS ||
           (list->bytes >= RECORD_LIST_MAX_BYTES && list->count > 1);
}

void record_list_drop_oldest(struct record_list *list, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        list->bytes -= message_bytes(list->items[i].message);
        mem_free(list->items[i].message);
    }
    list->count -= count;
    if (list->count > 0) {
        memmove(list->items, list->items + count, list->count * sizeof *list->items);
    }
}

void record_list_restart(struct record_list *list)
{
    list->copy_command = NULL;
    record_list_drop_oldest(list, list->count);
    list->report = list->earlier = (struct scan_report){0};
    list->finished_count = 0;
    if (list->topic_count > 0) {
        list->query.topic = list->topics[0];
        list->query.follow = false; /* The first topic would never end. */
    }
    list->added = 0;
    list->census = (struct record_census){0};
    list->needs_scan = true;
    list->cancelled = list->paused = false;
}
